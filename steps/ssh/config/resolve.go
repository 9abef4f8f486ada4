package config

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/steps/ssh/pattern"
)

// Query is what a host's settings are asked for.
type Query struct {
	Host string // as the user wrote it
	// User and Port are given by the caller and win over every file; "" and
	// 0 when they are not.
	User string
	Port int
	// File is read instead of the user's and the system's files; "none"
	// reads no file at all.
	File string
	// Lookup asks the name service, for CanonicalizeHostname; nil asks the
	// system's.
	Lookup func(ctx context.Context, host string) ([]string, error)
}

// Error is a mistake in an ssh_config file.
type Error struct {
	File string
	Line int
	Msg  string
}

func (e *Error) Error() string { return fmt.Sprintf("%s line %d: %s", e.File, e.Line, e.Msg) }

const maxDepth = 16

// Resolve reads the files and returns what holds for the host. Commands of
// "Match exec" are run with ctx.
func Resolve(ctx context.Context, q Query) (*Settings, error) {
	r := &resolver{ctx: ctx, q: q, host: q.Host, vals: map[string][]string{}, home: home(), localUser: localUser()}
	if q.User != "" {
		r.vals["user"] = []string{q.User}
	}
	if q.Port != 0 {
		r.vals["port"] = []string{fmt.Sprint(q.Port)}
	}
	if err := r.files(); err != nil {
		return nil, err
	}
	// A HostName that can't be expanded is an error: the name as asked for may be another machine.
	if _, err := (tokens{'h': q.Host}).expand(r.first("hostname"), "h"); err != nil {
		return nil, fmt.Errorf("HostName %w", err)
	}
	if r.wantFinal || isYes(r.first("canonicalizehostname")) {
		r.host = r.canonical(strings.ToLower(r.hostName()))
		r.final = true
		if err := r.files(); err != nil {
			return nil, err
		}
	}
	return r.settings()
}

type resolver struct {
	ctx       context.Context
	q         Query
	host      string              // what Host lines are about: in the second pass, the name found in the first
	vals      map[string][]string // by lower-case keyword, the first obtained
	home      string
	localUser string
	final     bool // second pass
	wantFinal bool
	named     []string // in Host lines, patterns as well
}

func (r *resolver) files() error {
	switch r.q.File {
	case "none":
		return nil
	case "":
		if err := r.file(filepath.Join(r.home, ".ssh", "config"), true, 0, new(true), false, true); err != nil {
			return err
		}
		return r.file("/etc/ssh/ssh_config", false, 0, new(true), false, true)
	}
	return r.file(r.q.File, true, 0, new(true), false, false)
}

// file reads one file. active says whether lines count now and survives into
// the file that includes this one; never makes no Host or Match line match.
func (r *resolver) file(name string, userFile bool, depth int, active *bool, never, implicit bool) error {
	if depth > maxDepth {
		return &Error{File: name, Msg: "more than 16 nested Includes"}
	}
	f, err := os.Open(name)
	if err != nil {
		if implicit && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)) {
			return nil
		}
		return err
	}
	defer f.Close()
	if implicit && userFile {
		if err := checkOwner(f); err != nil {
			return err
		}
	}
	sc := bufio.NewScanner(f)
	sc.Buffer(nil, 1<<20)
	for n := 1; sc.Scan(); n++ {
		l, ok, err := lexLine(sc.Text())
		l.n = n
		if !ok && err == nil {
			continue
		}
		if err != nil && (l.raw == "" || !isCommand(l.keyword)) {
			return &Error{name, n, err.Error()}
		}
		if err := r.line(name, l, userFile, depth, active, never); err != nil {
			return err
		}
	}
	if err := sc.Err(); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// checkOwner refuses files that others may write: a ssh_config can run commands.
func checkOwner(f *os.File) error {
	st, err := f.Stat()
	if err != nil {
		return err
	}
	if mode := st.Mode().Perm(); mode&0o002 != 0 || mode&0o020 != 0 && !ownGroup(st) {
		return &Error{f.Name(), 1, fmt.Sprintf("other users can write to this file (mode %04o), so that clusterform ignores it, as ssh does; run chmod go-w on it", st.Mode().Perm())}
	}
	return nil
}

func isCommand(keyword string) bool {
	return slices.Contains([]string{"proxycommand", "localcommand", "remotecommand", "knownhostscommand"}, keyword)
}

// oldNames are keywords that OpenSSH still takes for another one.
var oldNames = map[string]string{
	"challengeresponseauthentication": "kbdinteractiveauthentication",
	"skeyauthentication":              "kbdinteractiveauthentication",
	"tisauthentication":               "kbdinteractiveauthentication",
	"dsaauthentication":               "pubkeyauthentication",
	"identityfile2":                   "identityfile",
}

func (r *resolver) line(name string, l line, userFile bool, depth int, active *bool, never bool) error {
	l.keyword = cmp.Or(oldNames[l.keyword], l.keyword)
	switch l.keyword {
	case "host":
		r.named = append(r.named, l.args...)
		*active = !never && pattern.List(r.host, l.args)
		return nil
	case "match":
		ok, err := r.match(l.args, never)
		if err != nil {
			return &Error{name, l.n, err.Error()}
		}
		*active = ok && !never
		return nil
	case "include":
		return r.include(name, l, userFile, depth, active, never)
	}
	if !*active {
		return nil
	}
	switch {
	case isCommand(l.keyword):
		r.setFirst(l.keyword, []string{l.raw})
	case l.keyword == "identityfile" || l.keyword == "certificatefile":
		for _, a := range l.args {
			if !slices.Contains(r.vals[l.keyword], a) {
				r.vals[l.keyword] = append(r.vals[l.keyword], a)
			}
		}
	case len(l.args) > 0:
		r.setFirst(l.keyword, l.args)
	}
	return nil
}

func (r *resolver) setFirst(keyword string, v []string) {
	// ProxyJump and ProxyCommand are one choice, whichever comes first; but
	// "ProxyJump none" leaves it open.
	if keyword == "proxyjump" && r.vals["proxycommand"] != nil || keyword == "proxycommand" && r.vals["proxyjump"] != nil && !strings.EqualFold(r.first("proxyjump"), "none") {
		return
	}
	if _, have := r.vals[keyword]; !have {
		r.vals[keyword] = v
	}
}

func (r *resolver) include(name string, l line, userFile bool, depth int, active *bool, never bool) error {
	outer := *active
	for _, arg := range l.args {
		p, err := r.tokens().expand(env(arg), "CLdhijklnpru")
		if err != nil {
			return &Error{name, l.n, "Include " + err.Error()}
		}
		p = r.tilde(p)
		if !filepath.IsAbs(p) {
			dir := "/etc/ssh"
			if userFile {
				dir = filepath.Join(r.home, ".ssh")
			}
			p = filepath.Join(dir, p)
		}
		found, err := filepath.Glob(p)
		if err != nil {
			return &Error{name, l.n, "Include pattern " + arg + " is malformed"}
		}
		for _, f := range found {
			if info, err := os.Stat(f); hidden(p, f) || err == nil && info.IsDir() {
				continue
			}
			if err := r.file(f, userFile, depth+1, active, never || !outer, true); err != nil {
				return err
			}
			*active = outer
		}
	}
	*active = outer
	return nil
}

// hidden reports whether a wildcard of a pattern found a name that begins with a dot. As
// in glob(3), which ssh uses, wildcards don't match those: they are what editors leave.
func hidden(pattern, found string) bool {
	ps, fs := strings.Split(filepath.Clean(pattern), "/"), strings.Split(found, "/")
	for i := range min(len(ps), len(fs)) {
		if strings.HasPrefix(fs[i], ".") && !strings.HasPrefix(ps[i], ".") {
			return true
		}
	}
	return false
}

func (r *resolver) first(keyword string) string {
	if v := r.vals[keyword]; len(v) > 0 {
		return v[0]
	}
	return ""
}

func (r *resolver) user() string { return cmp.Or(r.first("user"), r.localUser) }

// given is the first value of a keyword, "" for none and for "none".
func (r *resolver) given(keyword string) string {
	if v := r.first(keyword); !strings.EqualFold(v, "none") {
		return v
	}
	return ""
}

// canonical completes a short name with the first of CanonicalDomains in which it
// is known, as far as CanonicalizeHostname asks for it.
func (r *resolver) canonical(host string) string {
	most, always := 1, strings.EqualFold(r.first("canonicalizehostname"), "always")
	if n, err := strconv.Atoi(r.first("canonicalizemaxdots")); err == nil {
		most = n
	}
	if !isYes(r.first("canonicalizehostname")) || !always && r.given("proxyjump")+r.given("proxycommand") != "" ||
		strings.Count(host, ".") > most || net.ParseIP(host) != nil {
		return host
	}
	lookup := r.q.Lookup
	if lookup == nil {
		lookup = net.DefaultResolver.LookupHost
	}
	for _, domain := range r.vals["canonicaldomains"] {
		full := strings.ToLower(host + "." + strings.Trim(domain, "."))
		if found, err := lookup(r.ctx, full+"."); err == nil && len(found) > 0 {
			return full
		}
	}
	return host
}

// hostName is the name to connect to, as far as it is known now.
func (r *resolver) hostName() string {
	if r.final {
		return r.host
	}
	if h := r.first("hostname"); h != "" {
		if h, err := (tokens{'h': r.q.Host}).expand(h, "h"); err == nil {
			return h
		}
	}
	return r.q.Host
}

func (r *resolver) tilde(p string) string {
	if p == "~" || strings.HasPrefix(p, "~/") {
		return filepath.Join(r.home, p[1:])
	}
	if name, rest, _ := strings.Cut(p, "/"); strings.HasPrefix(name, "~") {
		if u, err := user.Lookup(name[1:]); err == nil {
			return filepath.Join(u.HomeDir, rest)
		}
	}
	return p
}

// home is the user's home directory. $HOME comes first (ssh asks the password
// database first): tests and containers set it, and the rest of this program
// follows it.
func home() string {
	if h, err := os.UserHomeDir(); err == nil {
		return h
	}
	return "/"
}

func localUser() string {
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return os.Getenv("USER")
}

func isYes(s string) bool {
	return slices.Contains([]string{"yes", "true", "always"}, strings.ToLower(s))
}
