package view

import (
	"fmt"
	"strings"
	"time"

	"github.com/mattn/go-runewidth"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/secret"
)

// Human shows a run to people: results on Out, diagnostics and progress of
// reading on Err.
type Human struct {
	Out, Err *Stream
	Sources  Sources
	// Resources is that of PlanOptions, for all plans.
	Resources bool
	progress  *progress
}

// NewHuman makes the view of a run and starts its clock; Close stops it.
func NewHuman(out, err *Stream, src Sources) *Human {
	return &Human{Out: out, Err: err, Sources: src, progress: newProgress(out, err, time.Now)}
}

// Diagnostics shows warnings and errors on the error stream, in source order.
func (h *Human) Diagnostics(list diag.List) {
	h.Err.PrintDiagnostics(list, h.Sources)
}

// Plan shows a plan.
func (h *Human) Plan(p *planfile.Outline, o PlanOptions) {
	h.progress.rest()
	if o.Resources = o.Resources || h.Resources; !o.Repeated {
		h.Out.show(h.Out.plan(p, o), (*secret.Set).RedactPlan)
	}
	if o.overview(p) && p.Maintenance == "" {
		h.progress.follow(p)
	}
}

// Say prints a remark.
func (h *Human) Say(text string) { h.Out.Print("\n" + wrap(text, h.Out.width(), "")) }

// Close stops the clock and leaves the last lines standing.
func (h *Human) Close() { h.progress.close() }

// Applied prints the last line of an apply.
func (h *Human) Applied(a Applied) {
	h.progress.end(a.Failed || a.Stopped)
	c, took := h.progress.rest()
	head, st := upperFirst(a.operation())+" complete: ", green
	switch {
	case a.Stopped:
		head, st = "Stopped: ", yellow
	case a.Failed:
		head, st = "Not complete: ", red
	case a.Later:
		head = "Pass complete: "
	}
	if a.Failed && c.failed+c.skipped+c.added+c.changed+c.removed+c.forgotten == 0 {
		h.Out.Println("\n" + h.Out.paint(bold+st, head) + "nothing was changed.")
		return
	}
	text := fmt.Sprintf("%d added, %d changed, %d destroyed", c.added, c.changed, c.removed)
	if c.forgotten > 0 {
		text += fmt.Sprintf(", %d forgotten", c.forgotten)
	}
	if c.failed > 0 {
		text += fmt.Sprintf(", %d failed", c.failed)
	}
	if c.skipped > 0 {
		text += fmt.Sprintf(", %d not started", c.skipped)
	}
	if len(c.hosts) > 0 {
		text += " on " + plural(len(c.hosts), "host")
	}
	h.Out.Println("\n" + h.Out.paint(bold+st, head) + text + " in " + seconds(took) + ".")
}

// Outputs lists the outputs of the configuration.
func (h *Human) Outputs(list []eval.Output) {
	if len(list) == 0 {
		return
	}
	h.Out.Reveal("\n" + h.Out.paint(bold, "Outputs") + "\n" + h.Out.outputs(list))
}

func (s *Stream) outputs(list []eval.Output) string {
	var b strings.Builder
	name := 0
	for _, o := range list {
		name = max(name, runewidth.StringWidth(o.Name))
	}
	for _, o := range list {
		v := strings.ReplaceAll(outputText(o), "\n", "\n  ")
		fmt.Fprintf(&b, "  %s = %s\n", pad(o.Name, name), v)
	}
	return b.String()
}

func seconds(d time.Duration) string {
	switch {
	case d < 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%d min %02d s", int(d.Minutes()), int(d.Seconds())%60)
	}
	return fmt.Sprintf("%d h %02d min", int(d.Hours()), int(d.Minutes())%60)
}
