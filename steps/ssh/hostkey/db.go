// Package hostkey verifies host keys against known_hosts files, including hashed names, ports,
// patterns, certificate authorities and revoked keys. It can record the keys of new hosts.
//
// It parses the files itself and leaves the cryptography to x/crypto/ssh. The knownhosts libraries
// reject a whole file for one unknown line, mistake an authority's key for a host's, and assume that an
// authority signs only keys of its own type. Start reading at Checker, then DB.
package hostkey

import (
	"bufio"
	"bytes"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/steps/ssh/pattern"
	"golang.org/x/crypto/ssh"
)

// Line is one entry with the place it stands at.
type Line struct {
	File string
	N    int
	Key  ssh.PublicKey

	marker string // "", "@cert-authority", "@revoked"
	hosts  string
}

func (l Line) String() string { return fmt.Sprintf("%s:%d", l.File, l.N) }

// DB is the content of several known_hosts files. Safe for concurrent use.
type DB struct {
	mu     sync.RWMutex
	lines  []Line
	unread []string // why files that are there could not be read
}

// Load reads the files that can be read. Others, and lines that cannot be understood,
// are passed over, as OpenSSH does: other programs may know more kinds of keys.
func Load(files ...string) *DB {
	db := &DB{}
	for _, f := range files {
		b, err := limits.ReadLarge(f)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			db.unread = append(db.unread, err.Error())
			continue
		}
		sc := bufio.NewScanner(bytes.NewReader(b))
		sc.Buffer(nil, 1<<20)
		for n := 1; sc.Scan(); n++ {
			if l, ok := parse(sc.Text()); ok {
				l.File, l.N = f, n
				db.add(l)
			}
		}
	}
	return db
}

// Revoke adds the keys of a RevokedHostKeys file in its text form. A line that is not
// a key is an error, as for OpenSSH: it may be meant to revoke the key that comes.
func (db *DB) Revoke(file string) error {
	b, err := limits.ReadLarge(file)
	if err != nil {
		return fmt.Errorf("the list of revoked host keys is unreadable: %w", err)
	}
	if bytes.HasPrefix(b, []byte("SSHKRL")) {
		return fmt.Errorf("the list of revoked host keys %s is binary (a KRL), which isn't supported: list the keys as text, one per line", file)
	}
	n := 0
	for text := range strings.Lines(string(b)) {
		n++
		if text = strings.TrimSpace(text); text == "" || text[0] == '#' {
			continue
		}
		key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(text))
		if err != nil {
			return fmt.Errorf("the list of revoked host keys is invalid: %s:%d isn't a public key", file, n)
		}
		db.add(Line{File: file, N: n, Key: key, marker: "@revoked", hosts: "*"})
	}
	return nil
}

func (db *DB) add(l Line) {
	db.mu.Lock()
	defer db.mu.Unlock()
	db.lines = append(db.lines, l)
}

func parse(text string) (Line, bool) {
	f := strings.Fields(text)
	if len(f) == 0 || strings.HasPrefix(f[0], "#") {
		return Line{}, false
	}
	var l Line
	if strings.HasPrefix(f[0], "@") {
		l.marker, f = f[0], f[1:]
		if l.marker != "@cert-authority" && l.marker != "@revoked" {
			return Line{}, false
		}
	}
	if len(f) < 3 {
		return Line{}, false
	}
	blob, err := base64.StdEncoding.DecodeString(f[2])
	if err != nil {
		return Line{}, false
	}
	if l.Key, err = ssh.ParsePublicKey(blob); err != nil || l.Key.Type() != f[1] {
		return Line{}, false
	}
	l.hosts = f[0]
	return l, true
}

// matches reports whether the entry is about name, which is a host in lower
// case or [host]:port.
func (l Line) matches(name string) bool {
	if strings.HasPrefix(l.hosts, "|") {
		return hashed(l.hosts, name)
	}
	return pattern.Fold(name, strings.Split(l.hosts, ","))
}

func hashed(entry, name string) bool {
	part := strings.Split(entry, "|")
	if len(part) != 4 || part[1] != "1" {
		return false
	}
	salt, err1 := base64.StdEncoding.DecodeString(part[2])
	want, err2 := base64.StdEncoding.DecodeString(part[3])
	if err1 != nil || err2 != nil {
		return false
	}
	mac := hmac.New(sha1.New, salt)
	mac.Write([]byte(name))
	return hmac.Equal(mac.Sum(nil), want)
}

// find returns the entries about a name: plain keys and authorities.
func (db *DB) find(name string) (keys, authorities []Line) {
	db.mu.RLock()
	defer db.mu.RUnlock()
	for _, l := range db.lines {
		if l.marker == "@revoked" || !l.matches(name) {
			continue
		}
		if l.marker != "" {
			authorities = append(authorities, l)
		} else {
			keys = append(keys, l)
		}
	}
	return keys, authorities
}

// revocation finds the entry that revokes a key for a host, which has these names.
func (db *DB) revocation(key ssh.PublicKey, names []string) (Line, bool) {
	db.mu.RLock()
	defer db.mu.RUnlock()
	want := key.Marshal()
	for _, l := range db.lines {
		if l.marker == "@revoked" && bytes.Equal(l.Key.Marshal(), want) && slices.ContainsFunc(names, l.matches) {
			return l, true
		}
	}
	return Line{}, false
}
