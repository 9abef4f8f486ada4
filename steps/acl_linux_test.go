package steps

import (
	"encoding/binary"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// aclOf encodes an ACL that lets user 4242 write, and gives the group nothing (linux/posix_acl_xattr.h).
func aclOf(mask uint32) []byte {
	const noID = ^uint32(0)
	acl, _ := binary.Append(nil, binary.LittleEndian,
		[]uint32{2, 6<<16 | 0x1, noID, 6<<16 | 0x2, 4242, 0x4, noID, mask<<16 | 0x10, noID, 0x20, noID})
	return acl
}

func TestReplacedFilesKeepTheirACLs(t *testing.T) {
	const attribute = "system.posix_acl_access"
	eachShell(t, func(t *testing.T, sh []string) {
		if strings.Contains(sh[0], "busybox") {
			return
		}
		for _, count := range []int{1, 3} { // several files are written together
			h := newFakeHost(t, nil)
			var b plan.Batch
			var paths []string
			for i := range count {
				name := "etc/" + string(rune('a'+i))
				h.write(t, name, "old", 0o600)
				p := h.root + "/" + name
				if err := syscall.Setxattr(p, attribute, aclOf(6), 0); err != nil {
					t.Skip("the file system has no ACLs:", err)
				}
				paths = append(paths, p)
				write := WriteFile{Path: p, Content: []byte("new"), Mode: 0o640}
				b.Steps = append(b.Steps, plan.Step{Ops: []plan.Operation{write}})
			}
			for _, o := range batch(t, sh, t.TempDir(), b) {
				must(t, o)
			}
			for _, p := range paths {
				got := make([]byte, len(aclOf(4)))
				_, err := syscall.Getxattr(p, attribute, got)
				if !slices.Equal(got, aclOf(4)) || mustRead(t, p) != "new" {
					t.Fatalf("%s of %d files has the ACL %x: %v", p, count, got, err)
				}
			}
			if left := names(t, h.root+"/etc"); strings.Contains(left, ".") {
				t.Errorf("temporary files are left: %s", left)
			}
		}
	})
}
