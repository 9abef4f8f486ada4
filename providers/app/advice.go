package app

import (
	"fmt"
	"strings"
)

// Advice is what to do about a setting that doesn't move as it is. Settings with the same advice are one task of a
// report, so its text has the values that tell tasks apart, and makes sense without the reason.
//
// Each format needs a case in providers/all/testdata/advice.txtar, which follows it. ", or " separates its
// alternatives, and the case follows each.
type Advice struct {
	Format, Text string
	// ByHand says that no report can see the result.
	ByHand bool
}

// Advise returns an edit of the configuration, after which no report has the advice.
func Advise(format string, args ...any) Advice {
	return Advice{Format: format, Text: fmt.Sprintf(format, args...)}
}

// Remind returns a step that no report can see. It is never the remedy of work, which would stay forever.
func Remind(format string, args ...any) Advice {
	return Advice{Format: format, Text: fmt.Sprintf(format, args...), ByHand: true}
}

// Work is the row for a setting that can't move until the advice is followed.
func Work(says string, a Advice) Equal { return Equal{Fit: Impossible, Says: says, Advice: a} }

// Text returns the reason and the advice.
func (e Equal) Text() string { return strings.TrimSpace(e.Says + " " + e.Advice.Text) }

// Text returns the reason and the advice.
func (s Setting) Text() string { return Equal{Says: s.Says, Advice: s.Advice}.Text() }

// Judged returns the setting with the verdict of a row.
func (s Setting) Judged(e Equal) Setting {
	s.Fit, s.Says, s.Advice, s.Framework = e.Fit, e.Says, e.Advice, e.Framework
	return s
}

// This advice holds on all platforms that apps move to.
var (
	KeepName = Advise("To keep the names, add a dns block to a proxy that follows both platforms.")
	KeepPort = Advise(`To keep a service port, give a proxy a dns block and groups = ["*"], or give the port a ` +
		"route with listen.")
	NameImage = Advise("Name an image with the programs that it uses: in image, or in base_image of the " +
		"platform's block, or with -base-image.")
	CheckBaseImage = Remind("Check that the base image has all programs, users and files that the tasks use.")
	SetMemory      = Advise("Set memory.")
	DeclarePorts   = Advise("If it listens on ports of its own choice, declare each in a port block with host.")
	CorrectFetch   = Advise("Correct the URL, or put the file into the image and remove it from fetch.")
	ReplaceSecret  = Advise("Replace the reference to the secret by a sensitive value in env.")
	UseAfter       = Advise("When the app moves, replace dependencies by after, which orders deployments.")
	CheckNodeName  = Remind("If the excluded agent becomes a node, check its new name.")
	LabelNodes     = Advise("Give the matching nodes one label, and require that in the constraint instead of " +
		"the pattern.")
	ChooseValue  = Advise("Name one value of the label in the constraint.")
	CheckLocally = Advise("In the check, ask 127.0.0.1 instead of $HOST for the ports of the container.")
)

// NodeLabel returns the label that a setting asks of nodes, as NAME=VALUE, or as NAME if any value will do.
func NodeLabel(s Setting) string {
	if s.Feature == AttributeIs || s.Feature == AttributeIsNot {
		return fmt.Sprint(s.Key, "=", s.Value)
	}
	return s.Key
}

// LabelArgument begins the argument of Configured.Sets that asks whether a node has a NodeLabel.
const LabelArgument = "labels."

// HasLabel reports whether the labels of a node have the one in such an argument.
func HasLabel(labels map[string]string, argument string) bool {
	label, asked := strings.CutPrefix(argument, LabelArgument)
	name, wanted, exact := strings.Cut(label, "=")
	value, has := labels[name]
	return asked && has && (!exact || value == wanted)
}

// Unlabelled is the row for a label that no declared node has.
func Unlabelled(s Setting) Equal {
	return Equal{Fit: Differs, Says: "The attributes of agents don't become labels of nodes.",
		Advice: Advise("Give the nodes the label %s, with labels in the block of the new platform.", NodeLabel(s))}
}
