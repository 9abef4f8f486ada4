package config

import (
	"context"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// hashToken stands for a hash of the connection, which differs between the versions of OpenSSH.
const hashToken = "%C"

// SharedAt returns the socket at a ControlPath, "" for none. It asks the installed ssh for a name with the hash, unless
// no socket of that form exists.
func SharedAt(ctx context.Context, q Query, controlPath string) string {
	if !strings.Contains(controlPath, hashToken) {
		return controlPath
	}
	if sockets, err := filepath.Glob(strings.ReplaceAll(controlPath, hashToken, "*")); err == nil && sockets == nil {
		return ""
	}
	args := []string{"-G"}
	if q.File != "" {
		args = append(args, "-F", q.File)
	}
	if q.User != "" {
		args = append(args, "-l", q.User)
	}
	if q.Port != 0 {
		args = append(args, "-p", strconv.Itoa(q.Port))
	}
	// without ssh, none is shared
	settings, _ := exec.CommandContext(ctx, "ssh", append(args, "--", q.Host)...).Output()
	_, rest, _ := strings.Cut(string(settings), "\ncontrolpath ")
	path, _, _ := strings.Cut(rest, "\n")
	return path
}
