package lab

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// offerOnly removes packages from the package lists of a base, except the installed ones, those
// with these names, and their dependencies.
func offerOnly(ctx context.Context, root string, names []string) error {
	needed, err := run(ctx, time.Minute, "", "chroot", append([]string{root, "apt-cache", "depends", "--recurse",
		"--no-recommends", "--no-suggests", "--no-conflicts", "--no-breaks", "--no-replaces", "--no-enhances"}, names...)...)
	if err != nil {
		return err
	}
	installed, err := run(ctx, time.Minute, "", "chroot", root, "dpkg-query", "--show", "--showformat", "${Package}\n")
	if err != nil {
		return err
	}
	keep := map[string]bool{}
	for line := range strings.SplitSeq(needed+"\n"+installed, "\n") {
		// "name", "  Depends: name", " |Depends: <virtual>", "    provider"
		if f := strings.Fields(line); len(f) > 0 {
			name, _, _ := strings.Cut(strings.Trim(f[len(f)-1], "<>"), ":")
			keep[name] = true
		}
	}
	lists, err := filepath.Glob(filepath.Join(root, "var/lib/apt/lists/*_Packages"))
	if err != nil {
		return err
	}
	if len(lists) == 0 {
		return fmt.Errorf("the base has no package lists that can be read, and %s were to be left in them", strings.Join(names, ", "))
	}
	for _, list := range lists {
		text, err := os.ReadFile(list)
		if err != nil {
			return err
		}
		if err := os.WriteFile(list, stanzas(text, keep), 0o644); err != nil {
			return err
		}
	}
	// Remove the caches that apt has built from the complete lists.
	caches, err := filepath.Glob(filepath.Join(root, "var/cache/apt/*.bin"))
	for _, c := range caches {
		if err := os.Remove(c); err != nil {
			return err
		}
	}
	return err
}

// stanzas returns the entries of a package list whose package is in keep.
func stanzas(list []byte, keep map[string]bool) []byte {
	var out []byte
	for stanza := range bytes.SplitSeq(list, []byte("\n\n")) {
		first, _, _ := bytes.Cut(bytes.TrimLeft(stanza, "\n"), []byte("\n"))
		if name, ok := bytes.CutPrefix(first, []byte("Package: ")); ok && keep[string(name)] {
			out = append(append(out, bytes.Trim(stanza, "\n")...), "\n\n"...)
		}
	}
	return out
}
