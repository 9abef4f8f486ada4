package steps

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// DigestCache has the digests of files that reads under the lock of a host have found. An apply notes
// them there, so that the next plans need to read only those files that have changed since
// (cf_digests in lib/read.sh).
//
// A file counts as unchanged if stat says the same of it: device, inode, size, and above all the
// time of its last change in nanoseconds, which neither touch nor rsync can set. Its digest isn't
// noted if a later change might leave that time as it is, and none is used after the host was
// restarted, because a crash may lose what was written.
type DigestCache struct {
	first map[string]string // what stat said of each path at first
	files map[string]string // a line of the list for each path
}

// moment is a file that is made when somebody looks at it: its times are the host's clock, which
// gives all changes within up to 10 ms the same time.
const moment = "/proc/self/stat"

// nextMoment waits until later changes get another time than earlier ones.
const nextMoment = "sleep 0.01 2>/dev/null; "

// settled is how old the last change of a file must be, unless this run made it. A program that
// writes through memory (mmap) may change a file again without a new time, until the kernel has
// written the change to the disk. That takes it about half a minute.
const settled = time.Minute

func listOfDigests(ledger string) string { return path.Join(path.Dir(ledger), "digests") }

// CompileRead is the function of that name for reads under the lock. They read every file whose
// digest is asked for.
func (s *DigestCache) CompileRead(qs []plan.Query, ledgerPath string) (Message, func([]Result) (plan.Reading, error)) {
	return compileRead(qs, ledgerPath, s)
}

// add takes over what a read found: lines has what stat said before the digests were made.
func (s *DigestCache) add(got map[string]FileFact, lines map[string]string) {
	if s.first == nil {
		s.first, s.files = map[string]string{}, map[string]string{}
	}
	now := changed(lines[moment])
	for p, f := range got {
		line := lines[p]
		if _, again := s.first[p]; !again {
			s.first[p] = line
		}
		at := changed(line)
		// Some file systems store whole seconds or milliseconds.
		precise := at.Nanosecond()%int(time.Millisecond) != 0
		if line == s.first[p] {
			at = at.Add(settled)
		}
		if f.Digest == "" || strings.ContainsAny(p, escaped) || !precise || !at.Before(now) {
			delete(s.files, p)
			continue
		}
		s.files[p] = f.Digest + " " + line + "\n"
	}
}

// changed is when a file was changed, according to a line of cf_stat.
func changed(line string) time.Time {
	v := strings.SplitN(line, "|", statFields+1)
	if len(v) <= statFields {
		return time.Time{}
	}
	return statTime(v[8], v[9])
}

// Note returns commands for the session's shell that note the digests on the host, "" if there are
// none.
func (s *DigestCache) Note(ledgerPath string) string {
	if len(s.files) == 0 {
		return ""
	}
	device := func(p string) string { return strings.Split(s.files[p], "|")[6] }
	on := map[string][]string{}
	for _, p := range slices.Sorted(maps.Keys(s.files)) {
		on[device(p)] = append(on[device(p)], p)
	}
	var b strings.Builder
	for _, d := range slices.Sorted(maps.Keys(on)) {
		var lines strings.Builder
		for _, p := range on[d] {
			lines.WriteString(s.files[p])
		}
		fmt.Fprintf(&b, "if cf_times %s; then %s; fi\n", word(on[d][0]), emit([]byte(lines.String())))
	}
	list := word(listOfDigests(ledgerPath))
	return fmt.Sprintf(`if :; then (
%s[ -e %s ] && umask 077 && read -r cf_o </proc/sys/kernel/random/boot_id && {
printf '%%s\n' "$cf_o"
%s} >%s.new && mv -f -- %s.new %s
) 9>&- </dev/null >/dev/null 2>&1; fi
`, Library("cf_times"), word(ledgerPath), b.String(), list, list, list)
}
