package context

import (
	"bytes"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/continuity"

	"github.com/clusterform/clusterform/plan/limits"
)

// stamp tells whether a file is as it was when it was last read. A change of
// content changes its ctime, which no program can set back.
type stamp struct {
	size, mtime, ctime int64
	inode              uint64
}

// SentTime is the modification time that builders are told. They consider a file unchanged if they
// know its size and time. But times can be set, and reproducible builds give all files the same
// one. So the fraction of the second, which layers don't keep, is a hash of everything that shows
// whether the file changed.
func SentTime(fi fs.FileInfo) int64 {
	s := stampOf(fi)
	h := fnv.New64a()
	fmt.Fprint(h, s.mtime, s.ctime, s.inode)
	return fi.ModTime().Unix()*1e9 + int64(h.Sum64()%1e9)
}

// cache keeps digests by path. The file is a line for each: digest, size, times,
// inode, quoted path; it may be removed at any time.
type cache struct {
	file string
	dir  string
	by   map[string]known
}

type known struct {
	stamp  stamp
	digest string
}

const cacheHeader = "clusterform context 1\n"

func loadCache(file, dir string) *cache {
	c := &cache{file: file, dir: dir, by: map[string]known{}}
	b, _ := limits.ReadLarge(file) // without it, all files are read
	text, ok := strings.CutPrefix(string(b), cacheHeader+dir+"\n")
	if !ok {
		return c
	}
	for line := range strings.Lines(text) {
		name, k, ok := parseLine(strings.TrimSuffix(line, "\n"))
		if !ok {
			return &cache{file: file, dir: dir, by: map[string]known{}} // cut off or meddled with
		}
		c.by[name] = k
	}
	return c
}

func parseLine(line string) (string, known, bool) {
	var k known
	f := strings.SplitN(line, " ", 6)
	if len(f) < 6 {
		return "", k, false
	}
	var errs [4]error
	k.digest = f[0]
	k.stamp.size, errs[0] = strconv.ParseInt(f[1], 10, 64)
	k.stamp.mtime, errs[1] = strconv.ParseInt(f[2], 10, 64)
	k.stamp.ctime, errs[2] = strconv.ParseInt(f[3], 10, 64)
	k.stamp.inode, errs[3] = strconv.ParseUint(f[4], 10, 64)
	name, err := strconv.Unquote(f[5])
	return name, k, err == nil && errs == [4]error{} && len(k.digest) == 64
}

func (c *cache) get(path string, s stamp) (string, bool) {
	k, ok := c.by[path]
	return k.digest, ok && k.stamp == s
}

// stale reports whether much of the cache is about files that are gone.
func (c *cache) stale(now []found) bool { return c.file != "" && len(c.by) > 2*len(now)+100 }

// put writes the cache. A file that was changed about the time of the reading may
// change again within the same tick of its clock, so it is left out. A cache that
// cannot be written costs time and nothing else.
func (c *cache) put(now []found, began time.Time) {
	if c.file == "" {
		return
	}
	young := began.Add(-2 * time.Second).UnixNano()
	seen := map[string]bool{}
	w := &bytes.Buffer{}
	fmt.Fprintf(w, "%s%s\n", cacheHeader, c.dir)
	line := func(path, digest string, s stamp) {
		if s.ctime < young && s.mtime < young && s.ctime != 0 {
			fmt.Fprintf(w, "%s %d %d %d %d %s\n", digest, s.size, s.mtime, s.ctime, s.inode, strconv.Quote(path))
		}
	}
	for _, f := range now {
		if f.Mode.IsRegular() && f.Digest != "" {
			seen[f.Path] = true
			line(f.Path, f.Digest, f.stamp)
		}
	}
	if !c.stale(now) {
		// Keep the entries of other files: other images use them.
		for path, k := range c.by {
			if !seen[path] {
				line(path, k.digest, k.stamp)
			}
		}
	}
	if os.MkdirAll(filepath.Dir(c.file), 0o700) == nil {
		_ = continuity.AtomicWriteFile(c.file, w.Bytes(), 0o600)
	}
}
