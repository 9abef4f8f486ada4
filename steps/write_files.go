package steps

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// smallUpload is the size up to which a file is cheaper in a message than as an upload, also for a shell that reads
// its input byte by byte.
const smallUpload = 32 << 10

// Inlined returns the write of a small upload with its content instead. Other operations stay as they are, and so does
// an upload that can't be read or has changed: sending it finds the reason.
func Inlined(op plan.Operation) plan.Operation {
	o, _ := op.(WriteFile)
	if o.Upload == nil || o.Content != nil || o.Secret.IsSet() || o.Upload.Size > smallUpload {
		return op
	}
	from, done, err := o.Upload.Open()
	if err != nil {
		return op
	}
	defer done()
	content := make([]byte, o.Upload.Size)
	if n, _ := from.ReadAt(content, o.Upload.At); plan.Hash(content[:n]) != o.Upload.Digest {
		return op
	}
	o.Content, o.Upload = content, nil
	return o
}

// Weight is about what an operation adds to a message, in bytes.
func Weight(op plan.Operation) int {
	const bare = 2 << 10 // a shell slows down with thousands of items
	o, _ := op.(WriteFile)
	if o.Upload != nil && o.Upload.Size <= smallUpload {
		return bare + int(o.Upload.Size)
	}
	return bare + len(o.Content)
}

// filesEnd returns where the plain directories and files end that follow one another from item i on. A plain file needs
// nothing but its content, mode and owner: no other process has to see the temporary file.
func filesEnd(ops []plan.Operation, i int) int {
	written := map[string]bool{}
	for ; i < len(ops); i++ {
		switch o := ops[i].(type) {
		case MakeDir:
			if o.Mode&^0o777 != 0 {
				return i
			}
		case WriteFile:
			if o.Content == nil || o.Validate != "" || o.KeepsPrivate || written[o.Path] {
				return i
			}
			written[o.Path] = true
		default:
			return i
		}
	}
	return i
}

// files does the items from i to end in as few rounds as their order allows. A round makes its directories, and then
// writes its files.
func (t *togetherer) files(i, end int, ops []plan.Operation) {
	type round struct{ dirs, files []int }
	var rounds []round
	roundOf, made := map[int]int{}, map[string]int{}
	for k := i; k < end; k++ {
		dir, isDir := ops[k].(MakeDir)
		file, _ := ops[k].(WriteFile)
		n := made[path.Dir(file.Path)]
		for _, a := range t.old.Items[k].After {
			if _, afterFile := ops[a].(WriteFile); a >= i && isDir && afterFile {
				n = max(n, roundOf[a]+1)
			} else {
				n = max(n, roundOf[a])
			}
		}
		if roundOf[k] = n; n == len(rounds) {
			rounds = append(rounds, round{})
		}
		if !isDir {
			rounds[n].files = append(rounds[n].files, k)
			continue
		}
		rounds[n].dirs = append(rounds[n].dirs, k)
		for p := dir.Path; p != "/"; p = path.Dir(p) {
			if first, known := made[p]; !known || n < first {
				made[p] = n
			}
		}
	}
	for _, r := range rounds {
		t.inParts(r.dirs, ops, t.dirs, func(part []int, k int) bool {
			a, b := ops[part[0]].(MakeDir), ops[k].(MakeDir)
			return a.Mode == b.Mode && a.Owner == b.Owner && a.Group == b.Group && !t.waits(k, part)
		})
		// An unknown owner must not stop the files of others.
		t.inParts(r.files, ops, t.writes, func(part []int, k int) bool {
			a, b := ops[part[0]].(WriteFile), ops[k].(WriteFile)
			return a.Owner == b.Owner && a.Group == b.Group || ofRoot(a.Owner, a.Group) && ofRoot(b.Owner, b.Group)
		})
	}
}

func ofRoot(user, group string) bool {
	return cmp.Or(user, "root") == "root" && cmp.Or(group, "root") == "root"
}

// waits reports whether item k comes after one of some items, which are sorted.
func (t *togetherer) waits(k int, items []int) bool {
	return slices.ContainsFunc(t.old.Items[k].After, func(a int) bool {
		_, among := slices.BinarySearch(items, a)
		return among
	})
}

// partsOf cuts a list before each item that doesn't fit the part before it.
func partsOf(items []int, fits func(part []int, k int) bool) (parts [][]int) {
	for len(items) > 0 {
		n := 1
		for n < min(len(items), perCall) && fits(items[:n], items[n]) {
			n++
		}
		parts, items = append(parts, items[:n]), items[n:]
	}
	return parts
}

// inParts does the parts of a list together, unless they are too short for that.
func (t *togetherer) inParts(items []int, ops []plan.Operation, do func([]int, []plan.Operation),
	fits func(part []int, k int) bool) {
	for _, part := range partsOf(items, fits) {
		if len(part) >= fewest {
			do(part, ops)
			continue
		}
		for _, k := range part {
			t.add(k, t.old.Items[k], writers{-1, -1})
		}
	}
}

// statuses is a shell word without quotes that has only zeros if all that item k comes after has succeeded; see cf_due.
func (t *togetherer) statuses(k int) string {
	have, _ := succeeded(t.after(k, -1))
	return "0" + strings.ReplaceAll(have, ".", "")
}

// dirs makes directories that have one mode and owner.
func (t *togetherer) dirs(part []int, ops []plan.Operation) {
	first := ops[part[0]].(MakeDir)
	call := []string{"cf_parents"}
	if first.Mode != 0 {
		call = []string{"cf_dirs", octal(first.Mode), word(owner(first.Owner, first.Group))}
	}
	for _, k := range part {
		call = append(call, t.statuses(k), word(ops[k].(MakeDir).Path))
	}
	at := t.add(-1, Item{Name: fmt.Sprintf("%d directories", len(part)), Step: -1, Op: -1,
		Script: strings.Join(call, " "), After: ledgerOf(t.old)}, writers{-1, -1})
	for _, k := range part {
		it := t.old.Items[k]
		it.Test, it.Script = true, fmt.Sprintf(`[ "$cf_r%d" = 0 ]`, at)
		if ofRoot(first.Owner, first.Group) { // that of another owner may exist without having got it
			it.Script += " || [ -d " + word(ops[k].(MakeDir).Path) + " ]"
		}
		t.add(k, it, writers{-1, at})
	}
}

// writes writes and flushes files in the rooms of their directories, and then renames them. So each one is complete on
// the disk before its name points to it.
func (t *togetherer) writes(part []int, ops []plan.Operation) {
	rooms, byMeta := map[string]bool{}, map[string][]WriteFile{}
	for _, k := range part {
		o := ops[k].(WriteFile)
		meta := words([]string{octal(o.Mode), owner(o.Owner, o.Group)})
		rooms[parent(o.Path)], byMeta[meta] = true, append(byMeta[meta], o)
	}
	dirs := words(slices.Sorted(maps.Keys(rooms)))
	clearing := "cf_clear" + dirs
	var script strings.Builder
	fmt.Fprintf(&script, "trap %s HUP INT TERM\ncf_rooms%s\n", Quote(clearing+"; exit 143"), dirs)
	for _, meta := range slices.Sorted(maps.Keys(byMeta)) {
		fmt.Fprintf(&script, "umask %04o\n", 0o777&^uint32(byMeta[meta][0].Mode))
		for _, o := range byMeta[meta] {
			fmt.Fprintf(&script, "if cf_within %s; then %s >\"$cf_t\" || cf_full; fi\n", word(o.Path), emit(o.Content))
		}
		script.WriteString("cf_settle" + meta + "\n")
	}
	ahead := t.add(-1, Item{Name: fmt.Sprintf("%d files", len(part)), Step: -1, Op: -1, Script: script.String(),
		After: ledgerOf(t.old)}, writers{-1, -1})
	for _, free := range partsOf(part, func(part []int, k int) bool { return !t.waits(k, part) }) {
		t.move(free, ops, ahead)
	}
	t.add(-1, Item{Name: "clearing up", Step: -1, Op: -1, Script: clearing}, writers{-1, -1})
	t.out.Unread += clearing + "\n"
}

// move renames files that don't wait for each other, with one process for each directory.
func (t *togetherer) move(part []int, ops []plan.Operation, ahead int) {
	script, names := []string{"cf_j=0"}, map[string][]string{}
	for _, k := range part {
		o, due := ops[k].(WriteFile), t.statuses(k)
		if o.Backup {
			const keep = "cf_s%d=0; case %s in *[!0]*) ;; *) cf_keep_one%s || cf_s%[1]d=1 cf_j=1 ;; esac"
			script = append(script, fmt.Sprintf(keep, k, due, words([]string{o.Path, kept(o.Path)})))
			due += fmt.Sprint("$cf_s", k)
		}
		names[parent(o.Path)] = append(names[parent(o.Path)], due, word(path.Base(o.Path)))
	}
	for _, dir := range slices.Sorted(maps.Keys(names)) {
		script = append(script, "cf_move "+word(dir)+" "+strings.Join(names[dir], " "))
	}
	at := t.add(-1, Item{Name: "renaming files", Step: -1, Op: -1,
		Script: strings.Join(append(script, "exit $cf_j"), "\n"), After: []int{ahead}}, writers{ahead, -1})
	for _, k := range part {
		it := t.old.Items[k]
		it.Test, it.Script = true, fmt.Sprintf(`[ "$cf_r%d" = 0 ] || cf_moved %s`, at, word(ops[k].(WriteFile).Path))
		t.add(k, it, writers{ahead, at})
	}
}

// parent is what stands before the last slash of a path, as the shell's ${1%/*}:
// nothing where that is the root.
func parent(p string) string { return p[:strings.LastIndexByte(p, '/')] }
