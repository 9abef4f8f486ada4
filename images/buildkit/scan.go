package buildkit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/output"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/images/sbom"
)

// scanBuilt carries out a Scan.
func (l *lane) scanBuilt(ctx context.Context, op images.Scan, say func(string)) error {
	addr := op.Product.Recipe.Addr
	item, err := l.out.Open(ctx, cmp.Or(l.result(addr), op.Digest), op.From)
	if err == nil {
		err = l.scan(ctx, op.Product, item, say)
	}
	if err != nil && len(op.Product.Outputs) == 0 {
		// An image without outputs is done when it is kept, and the next run would succeed.
		return errors.Join(err, l.b.store.Forget(addr))
	}
	return err
}

// scan gives the SBOM of each platform to each scanner. say gets the output of those that accept it.
func (l *lane) scan(ctx context.Context, p *images.Product, item store.Item, say func(string)) error {
	list, err := output.Platforms(item)
	if err != nil {
		return err
	}
	// Scanners update their database when they start, and two would disturb each other.
	l.b.scanning.Lock()
	defer l.b.scanning.Unlock()
	for _, s := range p.Scanners {
		for _, img := range list {
			bill, err := l.out.Bill(ctx, billName(p), img, s.Format)
			if err != nil {
				return err
			}
			said, err := runScanner(ctx, s, bill)
			if err != nil {
				return scanFault(s, img.Name, said, err)
			}
			for line := range strings.Lines(said) {
				say(strings.TrimRight(line, "\r\n"))
			}
		}
	}
	return nil
}

// runScanner returns all that a scanner prints. The scanner gets the bill as its input, and as a file.
func runScanner(ctx context.Context, s images.Scanner, bill []byte) (string, error) {
	dir, err := os.MkdirTemp("", "clusterform-scan-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "image"+sbom.Extensions[s.Format])
	if err := os.WriteFile(file, bill, 0o600); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, s.Timeout, fmt.Errorf("it took longer than its timeout of %s", s.Timeout))
	defer cancel()
	cmd := exec.CommandContext(ctx, s.Command[0], s.Command[1:]...)
	cmd.Dir, cmd.Stdin = s.Dir, strings.NewReader(string(bill))
	cmd.Env = append(cmd.Environ(), images.SBOMVariable+"="+file)
	// The group includes what a shell has started.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 5 * time.Second
	out, err := cmd.CombinedOutput()
	return string(out), cmp.Or(context.Cause(ctx), err)
}

// scanFault tells a verdict from a scanner that didn't run. Neither lets the image pass.
func scanFault(s images.Scanner, platform, said string, err error) error {
	what := "the image"
	if platform != "" {
		what += " for " + platform
	}
	if said = strings.TrimSpace(said); said != "" {
		said = "\n    " + strings.ReplaceAll(said, "\n", "\n    ")
	}
	exit, ended := errors.AsType[*exec.ExitError](err)
	if !ended || !exit.Exited() || (images.Start{Status: exit.ExitCode()}).LacksProgram() {
		return &solve.StepError{At: s.At.Ptr(),
			Text: fmt.Sprintf("%s isn't delivered, because its scanner gave no verdict: %v%s", what, err, said)}
	}
	return &solve.RefusedError{At: s.At.Ptr(), Text: fmt.Sprintf(
		"%s isn't delivered, because its scanner exited with status %d.%s\n\n"+
			"If it found vulnerabilities, update the packages and build with -no-cache, or accept them in its own settings",
		what, exit.ExitCode(), said)}
}
