package linux

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// Two builds of a package can have the same version. The package database of a host keeps the
// checksums of files and the scripts of each package; cf_package_contents (steps/lib/package.sh)
// makes a digest of them there, and this file the same one of a package file. Times, modes and
// owners of files don't count.

// debScripts are the scripts of a package that dpkg keeps (deb-preinst(5) and so on).
var debScripts = []string{"preinst", "postinst", "prerm", "postrm"}

// debContents returns the digest of a .deb, from the files of its control member.
// The checksums of many packages leave out the configuration files, so these
// are read. It returns "" for a package without checksums: dpkg makes some of its own.
func debContents(control map[string][]byte, f io.ReaderAt) string {
	if control["md5sums"] == nil {
		return ""
	}
	all := slices.Clone(control["md5sums"])
	for _, name := range debScripts {
		all = append(all, control[name]...)
	}
	missing := map[string]bool{}
	for line := range strings.SplitSeq(string(control["conffiles"]), "\n") {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "/") { // others are flagged for removal
			missing[line] = true
		}
	}
	if len(missing) == 0 {
		return plan.Hash(all)
	}
	files, err := debMember(f, "data.tar")
	if err != nil {
		return ""
	}
	var lines []string
	for len(missing) > 0 {
		h, err := files.Next()
		if err != nil {
			return ""
		}
		if name := path.Join("/", h.Name); missing[name] {
			delete(missing, name)
			one := md5.New()
			if _, err := io.Copy(one, files); err != nil {
				return ""
			}
			lines = append(lines, fmt.Sprintf("%s %x\n", name, one.Sum(nil)))
		}
	}
	slices.Sort(lines)
	return plan.Hash(append(all, strings.Join(lines, "")...))
}

// Tags of an RPM header: names and digests of the files, and the scripts.
const (
	rpmBaseNames, rpmFileDigests                    = 1117, 1035
	rpmPreIn, rpmPostIn, rpmPreUn, rpmPostUn uint32 = 1023, 1024, 1025, 1026
)

// rpmContents returns the digest of an .rpm from its header, "" if it has no files.
func rpmContents(tags map[uint32][]string) string {
	names, digests := tags[rpmBaseNames], tags[rpmFileDigests]
	if len(names) == 0 || len(names) != len(digests) {
		return ""
	}
	var all bytes.Buffer
	for i, n := range names {
		fmt.Fprintf(&all, "%s %s\n", n, digests[i])
	}
	for _, tag := range []uint32{rpmPreIn, rpmPostIn, rpmPreUn, rpmPostUn} {
		all.WriteString(strings.Join(tags[tag], ""))
	}
	return plan.Hash(all.Bytes())
}
