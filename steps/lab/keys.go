package lab

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// ensureKeys makes the key and the password the lab's users log in with.
func ensureKeys(ctx context.Context, s *State) (furnishing, error) {
	var f furnishing
	if _, err := os.Stat(s.IdentityFile); os.IsNotExist(err) {
		// Create the key elsewhere and move it, so that it is either complete or missing.
		tmp, err := os.MkdirTemp(s.Dir, ".key-")
		if err != nil {
			return f, err
		}
		defer os.RemoveAll(tmp)
		key := filepath.Join(tmp, "key")
		if _, err := run(ctx, time.Minute, "", "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "lab "+s.Name, "-f", key); err != nil {
			return f, err
		}
		if err := errors.Join(os.Rename(key+".pub", s.IdentityFile+".pub"), os.Rename(key, s.IdentityFile)); err != nil {
			return f, err
		}
	}
	public, err := os.ReadFile(s.IdentityFile + ".pub")
	if err != nil {
		return f, err
	}
	f.authorizedKey = string(public)
	password, err := os.ReadFile(s.PasswordFile)
	if os.IsNotExist(err) {
		password = []byte(rand.Text() + "\n")
		err = replaceFile(s.PasswordFile, password, 0o600)
	}
	if err != nil {
		return f, err
	}
	f.password = strings.TrimSpace(string(password))
	if s.Base == "" {
		return f, nil
	}
	// The base's own openssl knows the hash its libraries accept.
	hash, err := run(ctx, time.Minute, string(password), "chroot", s.Base, "openssl", "passwd", "-6", "-stdin")
	f.passwordHash = strings.TrimSpace(hash)
	return f, err
}

// writeAccess writes the files a client needs, and gives them to the user who
// called sudo: the lab needs root, using its hosts does not.
func writeAccess(s *State) error {
	var known strings.Builder
	for _, h := range s.Hosts {
		keys, err := publicKeys(s, h.Name)
		if err != nil {
			return err
		}
		known.WriteString(knownHosts(h, keys))
	}
	if err := replaceFile(s.KnownHosts, []byte(known.String()), 0o644); err != nil {
		return err
	}
	if err := replaceFile(s.SSHConfig, []byte(sshConfig(s)), 0o644); err != nil {
		return err
	}
	uid, err := strconv.Atoi(os.Getenv("SUDO_UID"))
	if err != nil || os.Geteuid() != 0 {
		return nil
	}
	gid, err := strconv.Atoi(os.Getenv("SUDO_GID"))
	if err != nil {
		return nil
	}
	var errs []error
	for _, f := range []string{s.IdentityFile, s.IdentityFile + ".pub", s.PasswordFile, s.KnownHosts, s.SSHConfig} {
		errs = append(errs, os.Chown(f, uid, gid))
	}
	return errors.Join(errs...)
}
