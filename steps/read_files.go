package steps

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// perCall bounds the paths of one external call, well under the limits of a
// command line (128 kB on old kernels) for paths of usual length.
const (
	perCall   = 400
	bytesCall = 60 << 10
)

// fileSet is what is asked about one path by all queries together.
type fileSet struct {
	path   string
	digest bool
	limits []int
	// unless is the digest with which the content is not wanted; "" when it is
	// wanted in any case.
	unless string
}

// spared reports whether a digest is the one with which content is not wanted.
// Only its first digits are sent.
func (s *fileSet) spared(digest string) bool {
	return s.unless != "" && len(digest) >= unlessDigits && digest[:unlessDigits] == s.unless[:unlessDigits]
}

const unlessDigits = 16

// compileFiles asks about all files with one call each of stat, sha256sum and
// head. Their answers name the path, except where a path is such that its lines
// could be misread: that one is asked for alone.
func (r *reader) compileFiles() {
	files := asked[File](r)
	if len(files) == 0 {
		return
	}
	byPath := map[string]*fileSet{}
	var order []*fileSet
	for _, q := range files {
		s := byPath[q.Path]
		if s == nil {
			s = &fileSet{path: q.Path}
			byPath[q.Path] = s
			order = append(order, s)
		}
		s.digest = s.digest || q.Digest
		if q.Content > 0 {
			switch unless := q.Unless; {
			case !q.Digest || len(unless) < unlessDigits || len(s.limits) > 0 && s.unless != unless:
				s.unless = ""
			case len(s.limits) == 0:
				s.unless = unless
			}
			s.limits = append(s.limits, q.Content)
		}
	}
	got := map[string]FileFact{}
	contents := map[string][]byte{}
	lines := map[string]string{}
	if r.found != nil {
		order = slices.Insert(order, 0, &fileSet{path: moment})
	}
	for _, group := range split(order, func(s *fileSet) string { return s.path }) {
		r.compileFileGroup(group, got, contents, lines)
	}
	// The facts are made after the last group's items were decoded.
	last := r.decode[len(r.decode)-1]
	r.decode[len(r.decode)-1] = func(res Result, out *plan.Reading) error {
		if err := last(res, out); err != nil {
			return err
		}
		if r.found != nil {
			r.found.add(got, lines)
		}
		for _, q := range files {
			out.Facts[q.Key()] = fileFact(q, got[q.Path], contents[q.Path])
			if q.Digest && q.Content > 0 { // so that anyFile needn't search
				out.Facts[File{Path: q.Path, Digest: true}.Key()] = got[q.Path]
			}
		}
		return nil
	}
}

// fileFact is what a query learns of what is known of its path.
func fileFact(q File, f FileFact, content []byte) FileFact {
	if !q.Digest {
		f.Digest = ""
	}
	if q.Content > 0 && f.Kind == Regular && f.Error == "" && (q.Unless == "" || f.Digest != q.Unless) {
		f.Truncated = f.Size > int64(q.Content) || len(content) > q.Content || content == nil && f.Size > 0
		f.Content = append([]byte{}, content[:min(len(content), q.Content)]...)
	}
	return f
}

func (r *reader) compileFileGroup(group []*fileSet, got map[string]FileFact, contents map[string][]byte, lines map[string]string) {
	var paths, digests, reads, spared []string
	sets := map[string]*fileSet{}
	limit := 0
	for _, s := range group {
		paths = append(paths, s.path)
		sets[s.path] = s
		for _, n := range s.limits {
			limit = max(limit, n)
		}
		// A name that sha256sum may escape is alone in its group, and cannot be
		// found in its answer.
		switch {
		case s.unless != "" && !strings.ContainsAny(s.path, escaped):
			spared = append(spared, s.path)
			continue
		case len(s.limits) > 0:
			reads = append(reads, s.path)
		}
		if s.digest {
			digests = append(digests, s.path)
		}
	}
	wait := ""
	if r.found != nil && r.found.first != nil && paths[0] == moment {
		wait = nextMoment // this run may have changed files just now
	}
	r.addHere("files", wait+"cf_stat"+words(paths), func(res Result, _ *plan.Reading) error {
		return decodeStat(res, paths, got, lines)
	})
	if len(digests) > 0 {
		r.add("digests", "cf_sums"+words(digests), func(res Result, _ *plan.Reading) error {
			decodeSums(res, digests, got)
			return nil
		})
	}
	if len(reads) > 0 {
		script := "cf_heads " + strconv.Itoa(limit) + words(reads)
		r.add("contents", script, func(res Result, _ *plan.Reading) error {
			decodeHeads(res, reads, int64(limit), got, contents)
			return nil
		})
	}
	if len(spared) > 0 {
		var script strings.Builder
		script.WriteString("cf_changed " + strconv.Itoa(limit))
		for _, p := range spared {
			script.WriteString(" " + sets[p].unless[:unlessDigits] + " " + word(p))
		}
		r.addHere("digests, and contents where they differ", script.String(), func(res Result, _ *plan.Reading) error {
			sums, heads, ok := bytes.Cut(res.Stdout, []byte{0})
			if !ok {
				return errors.New(reason(res))
			}
			decodeSums(Result{Stdout: sums, Stderr: res.Stderr}, spared, got)
			var changed []string
			for _, p := range spared {
				if f := got[p]; f.Error == "" && !sets[p].spared(f.Digest) {
					changed = append(changed, p)
				}
			}
			decodeHeads(Result{Stdout: heads}, changed, int64(limit), got, contents)
			return nil
		})
	}
}

// escaped is what makes sha256sum write a name in another way.
const escaped = "\n\r\\"

// split cuts a list into groups for one external call each. A name with a line
// break or a backslash is alone in its group.
func split[T any](all []T, name func(T) string) [][]T {
	var out [][]T
	var cur []T
	size := 0
	for _, x := range all {
		n := name(x)
		if strings.ContainsAny(n, escaped) {
			out = append(out, []T{x})
			continue
		}
		if len(cur) == perCall || size+len(n) > bytesCall {
			out, cur, size = append(out, cur), nil, 0
		}
		cur = append(cur, x)
		size += len(n)
	}
	if cur != nil {
		out = append(out, cur)
	}
	return out
}

// complaints returns the reasons that a tool gave for n paths that it couldn't look at, in their order. They are only
// for the reader: tools word them differently. They are empty if the lines can't be matched with the paths.
func complaints(stderr []byte, n int) []string {
	out := make([]string, n)
	if lines := strings.Split(strings.TrimSpace(string(stderr)), "\n"); len(lines) == n {
		for i, line := range lines {
			out[i] = complaint(line)
		}
	}
	return out
}

// complaint returns the reason in a line such as "stat: cannot stat 'PATH': REASON".
func complaint(line string) string {
	if i := strings.LastIndex(line, ": "); i >= 0 {
		return line[i+2:]
	}
	return strings.TrimSpace(line)
}

func decodeSums(res Result, paths []string, got map[string]FileFact) {
	have := map[string]string{}
	for line := range strings.SplitSeq(string(res.Stdout), "\n") {
		// A name with a line break or backslash is escaped by some; such a
		// one is alone in its call.
		sum, name, ok := strings.Cut(strings.TrimPrefix(line, `\`), " ")
		if !ok || !isDigest(sum) {
			continue
		}
		if len(paths) == 1 {
			have[paths[0]] = sum
		} else if len(name) > 1 {
			have[name[1:]] = sum
		}
	}
	for _, p := range paths {
		f := got[p]
		if f.Kind != Regular || f.Error != "" {
			continue
		}
		if f.Digest = have[p]; f.Digest == "" {
			f.Error = "it cannot be read"
			for line := range strings.SplitSeq(string(res.Stderr), "\n") {
				if c := complaint(line); c != "" && strings.Contains(line, p) {
					f.Error = c
				}
			}
		}
		got[p] = f
	}
}

// decodeHeads takes the output of head apart. A file's content has the size that
// stat saw; one that changed in between ends where the next heading begins.
func decodeHeads(res Result, paths []string, limit int64, got map[string]FileFact, contents map[string][]byte) {
	var expect []string
	for _, p := range paths {
		if f := got[p]; f.Kind == Regular {
			expect = append(expect, p)
		}
	}
	expect = append(expect, "/dev/null")
	rest := res.Stdout
	heading := func(i int) []byte { return []byte("==> " + expect[i] + " <==\n") }
	for i := 0; i < len(expect)-1; i++ {
		p := expect[i]
		f := got[p]
		h := heading(i)
		if !bytes.HasPrefix(rest, h) {
			f.Error = cmp.Or(f.Error, "it cannot be read")
			got[p] = f
			continue
		}
		rest = rest[len(h):]
		n := int(min(f.Size, limit))
		follows := func(e string) bool { return bytes.HasPrefix(rest[n:], []byte("\n==> "+e+" <==\n")) }
		if n > len(rest) || !slices.ContainsFunc(expect[i+1:], follows) {
			n = len(rest)
			for j := i + 1; j < len(expect); j++ {
				if k := bytes.Index(rest, append([]byte("\n"), heading(j)...)); k >= 0 {
					n = k
					break
				}
			}
			f.Size = max(f.Size, int64(n))
			got[p] = f
		}
		contents[p] = rest[:n]
		rest = bytes.TrimPrefix(rest[n:], []byte("\n"))
	}
}

// compileLists lists all directories with shell builtins alone.
func (r *reader) compileLists() {
	lists := asked[Listing](r)
	if len(lists) == 0 {
		return
	}
	var dirs []string
	for _, q := range lists {
		dirs = append(dirs, q.Path)
	}
	r.add("directories", "cf_list"+words(dirs), func(res Result, out *plan.Reading) error {
		i := -1
		facts := make([]ListingFact, len(lists))
		for _, t := range strings.SplitAfter(string(res.Stdout), "/") {
			t, ended := strings.CutSuffix(t, "/")
			switch {
			case t == "" && !ended:
			case !ended || t == "":
				return fmt.Errorf("the list is incomplete after %q", t)
			case t[0] == '=':
				if i++; i >= len(facts) {
					return fmt.Errorf("too many lists")
				}
				facts[i].Exists = t != "=n"
				if t == "=?" {
					facts[i].Error = "Permission denied"
				}
			case i < 0:
				return fmt.Errorf("an entry of no directory: %q", t)
			default:
				kind := map[byte]Kind{'l': Symlink, 'd': Dir, 'f': Regular, 'o': Other}[t[0]]
				facts[i].Entries = append(facts[i].Entries, Entry{Name: t[1:], Kind: kind})
			}
		}
		if i+1 != len(facts) {
			return fmt.Errorf("%d lists of %d directories", i+1, len(facts))
		}
		for k, q := range lists {
			slices.SortFunc(facts[k].Entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
			out.Facts[q.Key()] = facts[k]
		}
		return nil
	})
}
