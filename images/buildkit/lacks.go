package buildkit

import (
	"context"
	"fmt"
	"os/exec"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// Lacks returns all that this machine lacks for the operations on one image: a builder, emulation, the means to sign,
// and scanners. It connects to the builder, or starts it, and the build then uses that connection.
//
// waits says that the build follows changes of hosts. These may install a builder on another machine, so such a builder
// isn't asked then.
func (b *Builders) Lacks(ctx context.Context, name string, ops []plan.Operation, waits bool) (ds diag.List) {
	l, err := b.lane(name)
	if err != nil {
		return nil // opening the lane reports it
	}
	lacks := func(r *images.Recipe, at diag.Range, summary string, err error) {
		if err != nil {
			d := diag.Diagnostic{Summary: summary, Subject: at.Ptr(), Within: r.Within, Detail: err.Error() + "."}
			diag.Refine(&d, err)
			ds = append(ds, d)
		}
	}
	for _, op := range ops {
		switch op := op.(type) {
		case images.Make:
			r := op.Product.Recipe
			lacks(r, r.At, "Image can't be signed", l.ready(op))
			parts := []*part{{lane: l, platforms: r.Platforms}}
			if len(op.Product.Nodes) > 0 {
				parts, _ = l.parts(op.Product) // the build reports it
			}
			for _, x := range parts {
				if !waits || !x.lane.isRemote() {
					lacks(r, r.At, "Image can't be built", x.lane.canBuild(ctx, *r, x.platforms))
				}
			}
		case images.Scan:
			for _, s := range op.Product.Scanners {
				lacks(op.Product.Recipe, s.At, "Scanner is missing", findScanner(ctx, s))
			}
		}
	}
	return ds
}

// remoteSchemes are those of builders on other machines.
var remoteSchemes = []string{"tcp", "ssh", "kube-pod", "docker+tcp", "docker+ssh"}

func (l *lane) isRemote() bool {
	scheme, _, _ := strings.Cut(l.decl.Address, "://")
	return l.decl.Host != "" || slices.Contains(remoteSchemes, scheme)
}

func (l *lane) canBuild(ctx context.Context, r images.Recipe, platforms []string) error {
	c, err := l.expect(ctx)()
	if err != nil {
		return err
	}
	r.Platforms = platforms
	_, err = c.Platforms(&r)
	return err
}

// findScanner has a shell look for the program of a scanner. Of a command line, that is the first one, because it may
// install the others.
func findScanner(ctx context.Context, s images.Scanner) error {
	words := s.Command
	if len(words) == 3 && path.Base(words[0]) == "sh" && slices.Contains([]string{"-c", "-ec"}, words[1]) {
		words = minimal.ProgramsOf(words[2])
	}
	if len(words) == 0 {
		return nil
	}
	look := exec.CommandContext(ctx, "/bin/sh", "-c", `command -v "$0"`, words[0])
	if look.Dir = s.Dir; look.Run() != nil {
		return fmt.Errorf("clusterform can't run %s on this machine. Install it, or correct the command", words[0])
	}
	return nil
}
