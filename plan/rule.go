package plan

// Rule is one way in which a change affects data, addresses or other people's things. Only a rule makes an Effect,
// and only a rule decides which consent it needs.
//
// A rule is a package variable beside the code that finds it, with constant fields. docs/reference/effects.md is
// generated from these declarations.
type Rule struct {
	Kind EffectKind
	// Needs is the one of Dangers that the run must allow, "" if nothing is lost.
	Needs string
	// When is a sentence for the manual: the situation that has this effect.
	When string
	// Unless is a sentence for the manual that says when the effect is Waived: "None if the volume is disposable."
	Unless string
	// Unchecked is a phrase for the manual: what the plan doesn't look at.
	Unchecked string
}

// On returns the rule's effect on an object. The arguments are as the fields of Effect.
func (r Rule) On(object, detail, remedy string) Effect {
	return Effect{Kind: r.Kind, Object: object, Detail: detail, Needs: r.Needs, Remedy: remedy}
}

// Waived returns the effect without its need for consent: the user asked for exactly this, or nothing is lost.
func (e Effect) Waived() Effect {
	e.Needs = ""
	return e
}

// Assumed returns the effect as one that the plan can't rule out, because a host or an API didn't answer.
// The reason is a phrase such as "timeout after 30s".
func (e Effect) Assumed(reason string) Effect {
	e.Unread = reason
	return e
}
