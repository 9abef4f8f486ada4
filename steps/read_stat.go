package steps

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// decodeStat reads the answer of cf_stat. What is missing in it is either absent
// or could not be looked at: standard error has a line for each, in order. lines gets what
// stat said.
func decodeStat(res Result, paths []string, got map[string]FileFact, lines map[string]string) error {
	rest := res.Stdout
	targets, absent := map[int]string{}, map[int]bool{}
	for {
		num, tail, ok := bytes.Cut(rest, []byte{0})
		if !ok {
			return errors.New("stat cannot be run there: " + reason(res))
		}
		rest = tail
		if len(num) == 0 {
			break
		}
		target, tail, ok := bytes.Cut(rest, []byte{0})
		i, err := strconv.Atoi(string(num))
		if !ok || err != nil || i < 0 || i >= len(paths) {
			return fmt.Errorf("unexpected target of a symlink %q", num)
		}
		if len(target) == 0 {
			absent[i] = true
		} else {
			targets[i] = string(target)
		}
		rest = tail
	}
	users, groups := map[string]string{"0": "root"}, map[string]string{"0": "root"}
	for len(rest) > 0 && rest[0] == '=' {
		line, tail, _ := bytes.Cut(rest[1:], []byte{'\n'})
		if v := strings.Split(string(line), "|"); len(v) == 4 {
			users[v[0]], groups[v[1]] = v[2], v[3]
		}
		rest = tail
	}
	// The shell has cut off the line breaks at the end, those of the last name too.
	if last := paths[len(paths)-1]; len(rest) > 0 && strings.HasSuffix(last, "\n") {
		rest = append(bytes.TrimRight(rest, "\n"), last[len(strings.TrimRight(last, "\n")):]+"\n"...)
	}
	found := map[int]FileFact{}
	at := 0
	for len(rest) > 0 {
		i, f, n, err := statRecord(rest, paths, at)
		if err != nil {
			return err
		}
		if f.UID != "" {
			f.Owner, f.Group = named(users[f.UID], f.UID), named(groups[f.GID], f.GID)
		}
		lines[paths[i]] = string(rest[:n-1])
		f.Target = targets[i]
		found[i] = f
		rest = rest[n:]
		at = i + 1
	}
	var missing []int
	for i, p := range paths {
		f, ok := found[i]
		if !ok {
			missing = append(missing, i)
		}
		got[p] = f
	}
	for k, why := range complaints(res.Stderr, len(missing)) {
		if i := missing[k]; !absent[i] {
			got[paths[i]] = FileFact{Error: cmp.Or(why, "it cannot be read")}
		}
	}
	return nil
}

// statRecord reads one record, which is about paths[from] or one after it.
func statRecord(p []byte, paths []string, from int) (i int, f FileFact, n int, err error) {
	bad := func() (int, FileFact, int, error) {
		line, _, _ := bytes.Cut(p, []byte{'\n'})
		return 0, FileFact{}, 0, fmt.Errorf("unexpected answer of stat: %q", line)
	}
	if rest, ok := bytes.CutPrefix(p, []byte("ls|")); ok {
		line, _, _ := bytes.Cut(rest, []byte{'\n'})
		num, text, _ := strings.Cut(string(line), "|")
		i, err := strconv.Atoi(num)
		if err != nil || i < from || i >= len(paths) {
			return bad()
		}
		// ls may have broken the name over lines; the next record begins
		// with its mark.
		n := len(p)
		if k := bytes.Index(p, []byte("\nls|")); k >= 0 {
			n = k + 1
		}
		f, ok := lsFact(text)
		if !ok {
			return bad()
		}
		return i, f, n, nil
	}
	fields := strings.SplitN(string(p[:min(len(p), 16<<10)]), "|", statFields+1)
	if len(fields) != statFields+1 {
		return bad()
	}
	head := len(strings.Join(fields[:statFields], "|")) + 1
	for i := from; i < len(paths); i++ {
		if bytes.HasPrefix(p[head:], []byte(paths[i]+"\n")) {
			f, ok := statFact(fields)
			if !ok {
				return bad()
			}
			return i, f, head + len(paths[i]) + 1, nil
		}
	}
	return bad()
}

// statFields is how many fields a line of cf_stat has before the path.
const statFields = 10

// The kinds of files, as stat and ls tell them.
var (
	statKinds = map[uint64]Kind{0o100000: Regular, 0o040000: Dir, 0o120000: Symlink}
	lsKinds   = map[byte]Kind{'-': Regular, 'd': Dir, 'l': Symlink}
)

func statFact(v []string) (FileFact, bool) {
	raw, err1 := strconv.ParseUint(v[2], 16, 32)
	size, err2 := strconv.ParseInt(v[3], 10, 64)
	sec, err3 := strconv.ParseInt(v[4], 10, 64)
	if err1 != nil || err2 != nil || err3 != nil {
		return FileFact{}, false
	}
	return FileFact{Kind: cmp.Or(statKinds[raw&0o170000], Other), Mode: uint32(raw) & 0o7777, Size: size,
		UID: v[0], GID: v[1], ModTime: fraction(sec, v[5])}, true
}

// statTime is a time as stat prints it with %Y and %y.
func statTime(seconds, text string) time.Time {
	sec, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return time.Time{}
	}
	return fraction(sec, text)
}

// fraction adds that of "2024-01-02 03:04:05.123456789 +0000"; some busybox have none.
func fraction(sec int64, text string) time.Time {
	var nsec int64
	if _, frac, ok := strings.Cut(text, "."); ok && len(frac) >= 9 {
		nsec, _ = strconv.ParseInt(frac[:9], 10, 64)
	}
	return time.Unix(sec, nsec).UTC()
}

// named is a user or group: by name, or by number where stat knows none.
func named(name, number string) string {
	if name == "" || name == "UNKNOWN" || name == "?" {
		return number
	}
	return name
}

// lsFact reads a line of ls -l, for hosts without stat; it has no usable time.
func lsFact(line string) (FileFact, bool) {
	v := strings.Fields(line)
	if len(v) < 5 || len(v[0]) < 10 {
		return FileFact{}, false
	}
	f := FileFact{Kind: cmp.Or(lsKinds[v[0][0]], Other), Owner: v[2], Group: v[3]}
	if f.Kind != Other {
		size, err := strconv.ParseInt(v[4], 10, 64)
		if err != nil {
			return FileFact{}, false
		}
		f.Size = size
	}
	for i, c := range v[0][1:10] {
		if c != '-' && c != 'S' && c != 'T' {
			f.Mode |= 1 << (8 - i)
		}
		if strings.ContainsRune("sStT", c) {
			f.Mode |= 0o1000 << (2 - i/3)
		}
	}
	return f, true
}
