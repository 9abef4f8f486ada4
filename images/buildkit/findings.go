package buildkit

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan/diag"
)

// mostFindings is how many findings a build lists, apart from credentials.
const mostFindings = 10

const keepOut = "Leave files out with ignore, .dockerignore or the step's exclude. " +
	"Set variables in the app or as a secret of the step."

// refuseCredentials stops the delivery of an image whose own layers certainly have a credential.
func refuseCredentials(r *images.Recipe, findings []minimal.Finding) error {
	var lines, allowed []string
	for _, f := range findings {
		if entry := strconv.Quote(f.Rule + ":" + f.Path); f.Certain && !f.Base && !slices.Contains(allowed, entry) {
			lines, allowed = append(lines, "    "+f.Path+": "+f.Why), append(allowed, entry)
		}
	}
	if lines == nil {
		return nil
	}
	return &solve.RefusedError{At: r.At.Ptr(), Text: fmt.Sprintf("the image has credentials, so it isn't delivered.\n"+
		"%s\n\n%s To deliver it anyway, set allow = [%s]", strings.Join(lines, "\n"), keepOut,
		strings.Join(allowed, ", "))}
}

// noteFindings has announce list what is found in an image that nothing checks, because it isn't delivered.
func (l *lane) noteFindings(ctx context.Context, p *images.Product, digest string) {
	_ = l.examineKept(ctx, p, digest, true) // a delivery would report it
}

// announce lists the warnings about an image before its first delivery. What may be a credential is also a warning
// at the end of the run, with its remedy.
func (l *lane) announce(r *images.Recipe, warn func(string)) {
	examined, _ := l.findings.LoadAndDelete(r.Addr)
	findings, _ := examined.([]minimal.Finding)
	if r.Shrinks() { // the others are about the original, like those about a base
		findings = slices.Clone(findings)
		for i := range findings {
			findings[i].Severity = minimal.Note
		}
	}
	for _, line := range findingLines(findings) {
		warn(line)
	}
	var places []string
	for _, f := range findings {
		if f.Rule == minimal.Credential {
			places = append(places, f.Path)
		}
	}
	if places != nil {
		l.b.warn(diag.Warnf(r.At, "Image may contain credentials", "Everybody who pulls %s can read:\n    %s\n\n"+
			"%s Replace secrets that were pushed. If one of these isn't a secret, set allow = [%q].",
			r.Addr, strings.Join(places, "\n    "), keepOut, minimal.Credential+":"+places[0]))
	}
}

// inheritedLayers guesses how many layers came with the base of a Dockerfile, whose history doesn't tell. Bases end
// with a CMD, and few Dockerfiles add layers after their own. The guess only shortens the log.
func inheritedLayers(img v1.Image) (inherited int) {
	config, err := img.ConfigFile()
	if err != nil {
		return 0
	}
	layers, belowCommand := 0, 0
	for _, h := range config.History {
		switch {
		case !h.EmptyLayer:
			layers, inherited = layers+1, belowCommand
		case strings.HasPrefix(strings.TrimLeft(strings.TrimPrefix(h.CreatedBy, "/bin/sh -c #(nop)"), " "), "CMD "):
			belowCommand = layers
		}
	}
	return inherited
}

// findingLines has the credentials first, then what is missing, then the other warnings about the
// image's own layers. What the base lacks takes one line, because users can't mend it.
func findingLines(findings []minimal.Finding) (lines []string) {
	var credentials, missing, others []minimal.Finding
	ofBase := 0
	for _, f := range findings {
		switch {
		case f.Rule == minimal.Credential:
			credentials = append(credentials, f)
		case f.Severity == minimal.Note || f.Base && f.Kind != minimal.Missing:
		case f.Base:
			ofBase++
		case f.Kind == minimal.Missing:
			missing = append(missing, f)
		default:
			others = append(others, f)
		}
	}
	rest := slices.Concat(missing, others)
	for _, f := range slices.Concat(credentials, rest[:min(len(rest), mostFindings)]) {
		lines = append(lines, strings.TrimSpace(f.Rule+" "+f.Path)+": "+f.Why)
	}
	last := fmt.Sprintf("clusterform image inspect shows all findings (%d) with their remedies.", len(findings))
	if ofBase > 0 {
		last = fmt.Sprintf("Warnings about the base image: %d. ", ofBase) + last
	}
	if lines != nil || ofBase > 0 {
		lines = append(lines, last)
	}
	return lines
}

// explain looks for the cause of a failed test in the image, and then removes the image from the store.
func (l *lane) explain(ctx context.Context, m images.Make, digest string, f *solve.Failure) {
	defer func() { _ = l.b.store.Forget(solve.Rejected(m)) }()
	item, err := l.b.store.Item(digest)
	if err != nil {
		return
	}
	in, err := inspect(ctx, "", item, AllPlatforms, minimal.Options{Ignore: m.Product.Ignore, Memory: l.b.store})
	if err != nil {
		return // the failure stands without a cause
	}
	aboutTLS := regexp.MustCompile(`(?i)cert|ssl|tls|x509|pkix`).MatchString(f.Output)
	for _, x := range in.Report.Findings {
		if x.Kind == minimal.Missing && x.Severity != minimal.Note && (aboutTLS || x.Rule != "ca-certificates") {
			f.Output += "\n" + strings.Join(strings.Fields(fmt.Sprintf("possible cause: %s: %s %s", x.Path, x.Why, x.Do)), " ")
		}
	}
	f.Output = strings.TrimLeft(f.Output, "\n")
}
