package standin

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/hashicorp/go-version"
)

// Package is a Debian package of Mesos, real or not.
type Package struct {
	File, Version string
	Needs         []string // what a real one depends on
}

// PackageOf returns the package deb of a real Mesos. Without one, it builds the package of the
// stand-in core.
func PackageOf(ctx context.Context, deb string, o Options) (Package, error) {
	if deb == "" {
		if o.Version == "" {
			o.Version = "1.11.0"
		}
		file, err := BuildDeb(ctx, o)
		return Package{File: file, Version: o.Version}, err
	}
	file, err := filepath.Abs(deb)
	if err != nil {
		return Package{}, err
	}
	out, err := exec.CommandContext(ctx, "dpkg-deb", "--showformat", "${Version}\n${Depends}", "--show", file).Output()
	if err != nil {
		return Package{}, fmt.Errorf("reading the version of %s: %w", deb, err)
	}
	v, depends, _ := strings.Cut(string(out), "\n")
	p := Package{File: file, Version: o.Version}
	for d := range strings.SplitSeq(depends, ",") {
		// Take the first of several alternatives, without the version that it needs.
		if name := strings.Fields(d); len(name) > 0 {
			p.Needs = append(p.Needs, name[0])
		}
	}
	// The packager's suffix follows the version itself: 1.11.0-2.0.1.debian9, 1.12.0~dev.
	if i := strings.IndexAny(v, "-~+"); i >= 0 {
		v = v[:i]
	}
	if p.Version == "" {
		p.Version = v
	}
	return p, nil
}

// KnowsCgroup2 reports whether a plan accepts agents of that version with Docker on hosts that
// only have control groups of version 2, like lab hosts with an engine. Only the stand-in starts there.
func KnowsCgroup2(mesos string) bool {
	v, err := version.NewVersion(mesos)
	return err == nil && v.GreaterThanOrEqual(version.Must(version.NewVersion("1.12.0")))
}
