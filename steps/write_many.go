package steps

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// fewest is how many files in a row are worth being written together.
const fewest = 3

// plainWrite tells a WriteFile that needs nothing but its content, flushed and
// renamed: no other process has to see the temporary file. Mode and owner come
// with its creation.
func plainWrite(op plan.Operation) (WriteFile, bool) {
	o, ok := op.(WriteFile)
	if !ok || o.Content == nil || o.Validate != "" || o.KeepsPrivate || uint32(o.Mode)&0o7777&^0o666 != 0 {
		return o, false
	}
	return o, (o.Owner == "" || o.Owner == "root") && (o.Group == "" || o.Group == "root")
}

// writers are the items that do the work for an item of a message; -1 for none.
type writers struct {
	ahead int // wrote its content
	with  int // made its directory or renamed its file, among others
}

// together rewrites a message so that consecutive operations share processes, which take most
// of the time of a first apply. One process makes plain directories, one removes files, and one
// writes and flushes plain files before they are renamed. Files in one directory that come
// after the same things are renamed by one process, others one by one. What each operation
// promises does not change: its file is complete on the disk before its name points to it, its
// own rename fails or succeeds, and it does not happen when something before it failed.
// Packages are installed in one transaction; see installs. ops are the operations of the items,
// nil where there is none.
func together(m Message, ops []plan.Operation) (Message, []writers) {
	t := &togetherer{old: m, moved: make([]int, len(m.Items))}
	t.out.Vars = m.Vars
	for i := 0; i < len(m.Items); {
		if at, end := installsFrom(m, ops, i); len(at) > 1 {
			t.installs(i, end, at, ops)
			i = end
			continue
		}
		if dirs := dirsFrom(m, ops, i); len(dirs) >= fewest {
			t.dirs(i, dirs)
			i += len(dirs)
			continue
		}
		if gone := removalsFrom(m, ops, i); len(gone) >= fewest {
			t.removals(i, gone)
			i += len(gone)
			continue
		}
		run := runFrom(ops, i)
		if len(run) < fewest {
			t.add(i, m.Items[i], writers{-1, -1})
			i++
			continue
		}
		t.run(i, run)
		i += len(run)
	}
	return t.out, t.by
}

type togetherer struct {
	old, out Message
	moved    []int // old index -> new
	by       []writers
}

// add appends the replacement of the i-th item of the old message, or a new item if i is
// negative.
func (t *togetherer) add(i int, it Item, by writers) int {
	at := len(t.out.Items)
	if i >= 0 {
		it.After = t.after(i, by.ahead)
		t.moved[i] = at
	}
	t.out.Items, t.by = append(t.out.Items, it), append(t.by, by)
	return at
}

// after is what the i-th item of the old message came after, and one more unless
// that is negative.
func (t *togetherer) after(i, more int) []int {
	var out []int
	for _, a := range t.old.Items[i].After {
		out = append(out, t.moved[a])
	}
	if more >= 0 {
		out = append(out, more)
	}
	return out
}

// run writes files together, the first of which is item i.
func (t *togetherer) run(i int, run []WriteFile) {
	groups := t.groups(i, run)
	grouped := make([]bool, len(run)) // a file is one of several in its group
	for _, g := range groups {
		for _, k := range g {
			grouped[k] = len(g) > 1
		}
	}
	var rooms []string // the directories of those
	for k, o := range run {
		if dir := parent(o.Path); grouped[k] && !slices.Contains(rooms, dir) {
			rooms = append(rooms, dir)
		}
	}
	ahead := t.add(-1, Item{Name: fmt.Sprintf("%d files", len(run)), Step: -1, Op: -1,
		Script: writeAhead(run, grouped, rooms), After: ledgerOf(t.old)}, writers{-1, -1})
	for len(groups) > 0 {
		if g := groups[0]; len(g) == 1 {
			it := t.old.Items[i+g[0]]
			it.Script = keep(run[g[0]].Path, run[g[0]].Backup) + "cf_put " + word(run[g[0]].Path)
			t.add(i+g[0], it, writers{ahead, -1})
			groups = groups[1:]
			continue
		}
		groups = t.move(i, run, groups, ahead)
	}
	paths := make([]string, len(run))
	for k, o := range run {
		paths[k] = o.Path
	}
	clearing := "cf_clear" + words(paths)
	if len(rooms) > 0 {
		clearing = "cf_leave" + words(rooms) + "\n" + clearing
	}
	t.add(-1, Item{Name: "clearing up", Step: -1, Op: -1, Script: clearing}, writers{-1, -1})
	t.out.Unread += clearing + "\n"
}

// move renames the files of the first group in one item, with those of the following groups
// that depend on nothing in this run. It returns the other groups.
func (t *togetherer) move(i int, run []WriteFile, groups [][]int, ahead int) [][]int {
	// decided reports whether all that a group comes after is before the run.
	decided := func(g []int) bool {
		return !slices.ContainsFunc(t.old.Items[i+g[0]].After, func(a int) bool { return a >= i })
	}
	var script, names []string
	many := 0
	for many < len(groups) && len(groups[many]) > 1 && (many == 0 || decided(groups[many])) {
		g := groups[many]
		dir := parent(run[g[0]].Path)
		call := "cf_move " + word(dir)
		for _, k := range g {
			call += " " + word(run[k].Path[len(dir)+1:])
		}
		if have, want := succeeded(t.after(i+g[0], -1)); have != "" {
			call = fmt.Sprintf("case %s in %s) %s ;; esac", have, want, call)
		}
		script = append(script, call)
		names = append(names, fmt.Sprintf("%d files of %s/", len(g), dir))
		many++
	}
	at := t.add(-1, Item{Name: strings.Join(names, ", "), Step: -1, Op: -1, Script: "cf_j=0\n" + strings.Join(script, "\n") + "\nexit $cf_j",
		After: []int{ahead}}, writers{ahead, -1})
	for _, g := range groups[:many] {
		dir := parent(run[g[0]].Path)
		for _, k := range g {
			it := t.old.Items[i+k]
			it.Test, it.Script = true, fmt.Sprintf("cf_moved \"$cf_r%d\" %s %s", at, word(dir), word(run[k].Path[len(dir)+1:]))
			t.add(i+k, it, writers{ahead, at})
		}
	}
	return groups[many:]
}

// dirsFrom are the plain directories that follow one another from item i on and
// come after the same things.
func dirsFrom(m Message, ops []plan.Operation, i int) []MakeDir {
	var out []MakeDir
	for k := i; k < len(ops) && len(out) < perCall; k++ {
		o, ok := ops[k].(MakeDir)
		if !ok || o.Mode == 0 || o.Mode&^0o777 != 0 || o.Owner != "" && o.Owner != "root" || o.Group != "" && o.Group != "root" ||
			k > i && (o.Mode != out[0].Mode || o.Owner != out[0].Owner || o.Group != out[0].Group || !slices.Equal(m.Items[k].After, m.Items[i].After)) {
			break
		}
		out = append(out, o)
	}
	return out
}

// dirs makes directories together.
func (t *togetherer) dirs(i int, dirs []MakeDir) {
	paths := make([]string, len(dirs))
	for k, o := range dirs {
		paths[k] = o.Path
	}
	at := t.add(-1, Item{Name: fmt.Sprintf("%d directories", len(dirs)), Step: -1, Op: -1,
		Script: fmt.Sprintf("cf_dirs %s %s%s", octal(dirs[0].Mode), word(owner(dirs[0].Owner, dirs[0].Group)), words(paths)), After: t.after(i, -1)}, writers{-1, -1})
	for k, p := range paths {
		it := t.old.Items[i+k]
		it.Test, it.Script = true, fmt.Sprintf("[ \"$cf_r%d\" = 0 ] || [ -d %s ]", at, word(p))
		t.add(i+k, it, writers{-1, at})
	}
}

// removalsFrom are the removals of files that follow one another from item i on and come
// after the same things, or after one another.
func removalsFrom(m Message, ops []plan.Operation, i int) []Remove {
	var out []Remove
	for k := i; k < len(ops) && len(out) < perCall; k++ {
		o, ok := ops[k].(Remove)
		if !ok || o.Recursive || o.OnlyEmpty {
			break
		}
		outside, within := 0, false
		for _, a := range m.Items[k].After {
			if a >= i {
				within = true
			} else if !slices.Contains(m.Items[i].After, a) {
				return out
			} else {
				outside++
			}
		}
		if !within && outside != len(m.Items[i].After) {
			break
		}
		out = append(out, o)
	}
	return out
}

// removals removes files together.
func (t *togetherer) removals(i int, gone []Remove) {
	var call strings.Builder
	call.WriteString("cf_remove")
	for _, o := range gone {
		name := ""
		if o.Backup {
			name = kept(o.Path)
		}
		call.WriteString(words([]string{o.Path, name}))
	}
	at := t.add(-1, Item{Name: fmt.Sprintf("%d removals", len(gone)), Step: -1, Op: -1, Script: call.String(), After: t.after(i, -1)}, writers{-1, -1})
	for k, o := range gone {
		it := t.old.Items[i+k]
		it.Test, it.Script = true, "cf_gone "+word(o.Path)
		t.add(i+k, it, writers{-1, at})
	}
}

// groups are files, by their position in the run, that can be renamed by one
// process: new ones of one directory that come after the same items. Everything
// that a group comes after is in an earlier group or before the run, since its
// first file stands in the message where it may.
func (t *togetherer) groups(i int, run []WriteFile) [][]int {
	var out [][]int
	index := map[string]int{}
	for k, o := range run {
		key := fmt.Sprintf("%s\x00%v", parent(o.Path), t.old.Items[i+k].After)
		g, have := index[key]
		if !have || o.Backup || len(out[g]) == perCall {
			g = len(out)
			out = append(out, nil)
			if !o.Backup {
				index[key] = g
			}
		}
		out[g] = append(out[g], k)
	}
	return out
}

// parent is what stands before the last slash of a path, as the shell's ${1%/*}:
// nothing where that is the root.
func parent(p string) string { return p[:strings.LastIndexByte(p, '/')] }

// ledgerOf is what everything in a message waits for.
func ledgerOf(m Message) []int {
	if len(m.Items) > 0 && m.Items[0].Name == ledgerItem {
		return []int{0}
	}
	return nil
}

// runFrom are the plain writes that follow one another from i on, to different
// paths.
func runFrom(ops []plan.Operation, i int) []WriteFile {
	var run []WriteFile
	seen := map[string]bool{}
	for ; i < len(ops); i++ {
		o, ok := plainWrite(ops[i])
		if !ok || seen[o.Path] {
			break
		}
		seen[o.Path] = true
		run = append(run, o)
	}
	return run
}

// writeAhead writes the content of files. Files of a group go into a temporary directory beside
// them.
func writeAhead(run []WriteFile, grouped []bool, rooms []string) string {
	var b strings.Builder
	b.WriteString("cf_k=0 cf_n= cf_w=\n")
	b.WriteString(`trap 'eval "rm -rf -- $cf_n $cf_w"; exit 143' HUP INT TERM` + "\n")
	if len(rooms) > 0 {
		b.WriteString("cf_rooms" + words(rooms) + "\n")
	}
	for k, o := range run {
		begin := "cf_ahead"
		if grouped[k] {
			begin = "cf_within"
		}
		fmt.Fprintf(&b, "if %s %s; then umask %04o; %s >\"$cf_t\" || cf_full", begin, word(o.Path), 0o777&^(uint32(o.Mode)&0o7777), emit(o.Content))
		if o.Owner != "" || o.Group != "" {
			fmt.Fprintf(&b, "; cf_own %s \"$cf_t\" || cf_undone 'its owner cannot be set'", word(owner(o.Owner, o.Group)))
		}
		b.WriteString("; fi\n")
	}
	b.WriteString("cf_flush_all")
	return b.String()
}
