package info

import (
	"encoding/json"
	"fmt"
	"slices"
)

const ruler = "\n------------------------------------------------------------"

// Compatible reports whether an agent that kept old may go on as current under a
// reconfiguration policy, "equal" or "additive" (Mesos docs/agent-recovery.md).
// The error is the text the agent ends with.
func Compatible(policy string, old, current Agent) error {
	if policy == "additive" {
		return additive(old, current)
	}
	if old.equal(current) {
		return nil
	}
	return Says("Incompatible agent info detected. \n%s\nOld agent info:\n%s\n%[1]s\nNew agent info:\n%[3]s\n%[1]s",
		ruler, old.text(), current.text())
}

// Says returns an error in the words of a daemon, which begin with a capital letter.
func Says(format string, args ...any) error { return fmt.Errorf(format, args...) }

func (a Agent) equal(b Agent) bool {
	return a.Hostname == b.Hostname && a.Port == b.Port && a.Checkpoint == b.Checkpoint && sameDomain(a.Domain, b.Domain) &&
		same(a.Resources, b.Resources, func(r Resource) string { return r.Name + "(" + r.Role + ")" + r.Disk.root() }) &&
		same(a.Attributes, b.Attributes, func(x Attribute) string { return x.Name + ":" + x.Value.String() })
}

func sameDomain(a, b json.RawMessage) bool {
	var x, y Domain
	_ = json.Unmarshal(a, &x) // an agent without a domain has an empty one
	_ = json.Unmarshal(b, &y)
	return x == y
}

func additive(old, current Agent) error {
	const tick = "Configuration change not permitted under `additive` policy: "
	const quote = "Configuration change not permitted under 'additive' policy"
	switch {
	case old.Hostname != current.Hostname:
		return Says(tick+"Hostname changed from %s to %s", old.Hostname, current.Hostname)
	case old.Port != current.Port:
		return Says(tick+"Port changed from %d to %d", old.Port, current.Port)
	case len(old.Domain) > 0 && !sameDomain(old.Domain, current.Domain):
		return Says(tick+"Domain changed from %s to %s", old.Domain, current.Domain)
	}
	for _, r := range old.Resources {
		at := slices.IndexFunc(current.Resources, r.addsTo)
		if at < 0 {
			return Says(quote+". Resource not found: %s:%s", r.Name, r.Value)
		}
		now := current.Resources[at]
		if r.Value.within(now.Value) {
			continue
		}
		switch r.Kind {
		case Scalar:
			return Says(quote+": Value of scalar resource '%s' decreased from %s to %s", r.Name, r.Value, now.Value)
		case Ranges:
			return Says(quote+": Previous value of range resource '%s' (%s) not included in current %s", r.Name,
				r.Value, now.Value)
		default:
			return Says(quote+": Previous value of set resource '%s' (%s) not included in current %s", r.Name,
				r.Value, now.Value)
		}
	}
	for _, a := range old.Attributes {
		at := slices.IndexFunc(current.Attributes, func(c Attribute) bool { return c.Name == a.Name })
		if at < 0 {
			return Says(quote+": Couldn't find attribute %s=%s", a.Name, a.Value)
		}
		switch now := current.Attributes[at]; {
		case now.Kind != a.Kind:
			return Says(quote+": Type of attribute '%s' changed from %s to %s", a.Name, a.Kind, now.Kind)
		case a.Kind == Scalar && a.Scalar.Value != now.Scalar.Value:
			return Says(quote+": Value of scalar attribute '%s' changed from %s to %s", a.Name, a.Value, now.Value)
		case a.Kind == Text && a.Value.String() != now.Value.String():
			return Says(quote+": Value of text attribute '%s' changed from %s to %s", a.Name, a.Value, now.Value)
		case a.Kind == Ranges && !a.Value.within(now.Value):
			return Says("Previous value of ranges resource '%s' (%s) not included in current %s", a.Name, a.Value,
				now.Value)
		}
	}
	return nil
}

// text prints agent info on many lines, so that it fills a log like the real message does.
func (a Agent) text() []byte {
	text, _ := json.MarshalIndent(a, "", "  ") // plain data
	return text
}
