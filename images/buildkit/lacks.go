package buildkit

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// Lacks returns all that this machine lacks for the operations on one image: a builder, emulation, the means to sign,
// and scanners. It connects to the builder, or starts it, and the build then uses that connection.
func (b *Builders) Lacks(ctx context.Context, name string, ops []plan.Operation) (ds diag.List) {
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
				lacks(r, r.At, "Image can't be built", x.lane.canBuild(ctx, *r, x.platforms))
			}
		case images.Scan:
			for _, s := range op.Product.Scanners {
				lacks(op.Product.Recipe, s.At, "Scanner is missing", findScanner(s))
			}
		}
	}
	return ds
}

// remoteSchemes are those of builders on other machines.
var remoteSchemes = []string{"tcp", "ssh", "kube-pod", "docker+tcp", "docker+ssh"}

// canBuild doesn't ask a builder that a block declares on another machine, because the same run may install it.
func (l *lane) canBuild(ctx context.Context, r images.Recipe, platforms []string) error {
	if scheme, _, _ := strings.Cut(l.decl.Address, "://"); l.decl.Host != "" || slices.Contains(remoteSchemes, scheme) {
		return nil
	}
	c, err := l.connect(ctx, nil)
	if none, ok := errors.AsType[*builder.NotFound](err); ok {
		return none
	} else if err != nil {
		return err
	}
	r.Platforms = platforms
	_, err = c.Platforms(&r)
	return err
}

// findScanner can't see which programs a script starts.
func findScanner(s images.Scanner) error {
	program := s.Command[0]
	if strings.Contains(program, "/") && !filepath.IsAbs(program) {
		program, _ = filepath.Abs(filepath.Join(s.Dir, program)) // it only fails without a working directory
	}
	if _, err := exec.LookPath(program); err != nil {
		return fmt.Errorf("clusterform can't run %s on this machine. Install it, or correct the command", s.Command[0])
	}
	return nil
}
