package config

import (
	"io/fs"
	"os"
	"os/user"
	"strconv"
	"strings"
	"syscall"
)

// ownGroup reports whether the group of a file has no member but the file's owner.
// Debian and Ubuntu give every user such a group and let it write, and their ssh takes
// such a file.
func ownGroup(st fs.FileInfo) bool {
	sys, ok := st.Sys().(*syscall.Stat_t)
	if !ok {
		return false
	}
	owner, err := user.LookupId(strconv.Itoa(int(sys.Uid)))
	if err != nil {
		return false
	}
	users, err1 := os.ReadFile("/etc/passwd")
	groups, err2 := os.ReadFile("/etc/group")
	return err1 == nil && err2 == nil && onlyMember(owner.Username, strconv.Itoa(int(sys.Gid)), string(users), string(groups))
}

// onlyMember looks through the texts of /etc/passwd and /etc/group. A group that they do
// not know may have any members.
func onlyMember(name, gid, users, groups string) bool {
	found := false
	for l := range strings.Lines(users) {
		if f := strings.Split(l, ":"); len(f) > 3 && f[3] == gid {
			if f[0] != name {
				return false
			}
			found = true
		}
	}
	for l := range strings.Lines(groups) {
		if f := strings.Split(strings.TrimSpace(l), ":"); len(f) > 3 && f[2] == gid && f[3] != "" {
			if f[3] != name {
				return false
			}
			found = true
		}
	}
	return found
}
