package view

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/images/take"
	"github.com/clusterform/clusterform/plan/codec"
)

var imageSigns = map[minimal.Action]string{minimal.Added: "+", minimal.Removed: "-", minimal.Changed: "~",
	minimal.Same: "="}

// PrintImageDiff shows how two images differ. Without each, it sums up the files by directory.
func (s *Stream) PrintImageDiff(c *minimal.Changes, each, asJSON bool) {
	if asJSON {
		s.object(c)
		return
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s -> %s\n", s.paint(bold, c.Before.Name), s.paint(bold, c.After.Name))
	fmt.Fprintf(&b, "  size     %s -> %s\n", codec.Size(c.Before.Size), codec.Size(c.After.Size))
	fmt.Fprintf(&b, "  to pull  %s -> %s\n", codec.Size(c.Before.Compressed), codec.Size(c.After.Compressed))
	section := func(title string, list []minimal.Change) {
		if len(list) > 0 {
			fmt.Fprintf(&b, "\n%s (%d):\n", title, len(list))
		}
		for _, x := range list {
			fmt.Fprintf(&b, "  %s %s  %s\n", imageSigns[x.Action], oneLine(x.Name), oneLine(imageChange(x, c.Block)))
		}
	}
	section("Settings", c.Settings)
	section("Packages", c.Packages)
	switch {
	case each || len(c.Files) <= mostImageDirs:
		section("Files", c.Files)
	default:
		isOther := func(f minimal.Change) bool { return f.Why != take.Credentials }
		section("Credentials", slices.DeleteFunc(slices.Clone(c.Files), isOther))
		fmt.Fprintf(&b, "\nFiles (%d), in the directories that differ most:\n%s", len(c.Files), imageDirs(c.Files))
		b.WriteString("\n-files lists all of them. -path=NAME explains one.\n")
	}
	if !c.Differ() {
		b.WriteString("\nNo differences.\n")
	}
	s.Print(b.String())
}

func imageChange(x minimal.Change, block string) string {
	if x.Action == minimal.Changed {
		was, is := strings.Split(x.Before, ", "), strings.Split(x.After, ", ")
		for path.IsAbs(x.Name) && min(len(was), len(is)) > 1 && was[len(was)-1] == is[len(is)-1] {
			was, is = was[:len(was)-1], is[:len(is)-1]
		}
		return strings.Join(was, ", ") + " -> " + strings.Join(is, ", ")
	}
	text := cmp.Or(x.Before, x.After)
	if path.IsAbs(x.Name) {
		text, _, _ = strings.Cut(text, ", mode ")
	}
	if x.Why != "" {
		text += fmt.Sprintf("; removed by %q", x.Why)
	}
	if x.Line != "" {
		text += "; to get it back, add to " + block + ": " + x.Line
	}
	return text
}

const mostImageDirs = 20

func imageDirs(files []minimal.Change) (text string) {
	type group struct {
		action   minimal.Action
		dir, why string
	}
	sizes, counts := map[group]int64{}, map[group]int{}
	for _, f := range files {
		names := strings.Split(path.Dir(f.Name), "/")
		g := group{f.Action, strings.Join(names[:min(4, len(names))], "/"), f.Why}
		sizes[g] += max(f.Growth, -f.Growth)
		counts[g]++
	}
	groups := slices.SortedFunc(maps.Keys(sizes), func(a, b group) int {
		return cmp.Or(cmp.Compare(sizes[b], sizes[a]), cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)))
	})
	for _, g := range groups[:min(mostImageDirs, len(groups))] {
		line := fmt.Sprintf("  %s %8s  %s (%d)  %s", imageSigns[g.action], codec.Size(sizes[g]), oneLine(g.dir),
			counts[g], oneLine(g.why))
		text += strings.TrimRight(line, " ") + "\n"
	}
	return text
}
