// Package config resolves what the user's and the system's ssh_config files say
// about a host: Host, Match, Include, tokens, and the rule that the first value
// obtained wins.
//
// It knows files and text only; it must not import x/crypto/ssh or anything of clusterform.
// None of the maintained libraries evaluates "Match exec" or "Match final", which are common in
// the files that distributions ship, so this is a small resolver of its own, compared with "ssh
// -G" by its tests. Start reading at Resolve, then Settings.
package config

import (
	"cmp"
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Settings is what holds for one host. Paths are expanded; "none" has become
// the empty value.
type Settings struct {
	Host     string // as asked for
	HostName string // to connect to
	Port     int
	User     string // "" when no file and no caller named one
	// UserOrLocal is User, or the local user's name.
	UserOrLocal string

	IdentityFiles []string // nil when no file names one: the caller's defaults
	// IdentityNone: "IdentityFile none" stands somewhere.
	IdentityNone     bool
	IdentitiesOnly   bool
	IdentityAgent    string // path; "" means SSH_AUTH_SOCK
	NoAgent          bool   // IdentityAgent none
	CertificateFiles []string

	UserKnownHosts    []string // never empty unless "none"
	GlobalKnownHosts  []string
	RevokedHostKeys   string
	StrictHostKey     string // "yes", "accept-new", "no", "ask"
	HashKnownHosts    bool
	HostKeyAlias      string
	HostKeyAlgorithms string // "" or a list, perhaps with a leading + - ^
	NoPubkey          bool
	NoPassword        bool
	NoKbdInteractive  bool
	ProxyJump         []Jump
	ProxyCommand      string // expanded, "" for none
	// ControlPath is that of a connection that others share, "" for none. It keeps %C; see SharedAt.
	ControlPath      string
	ConnectTimeout   time.Duration
	ServerAlive      time.Duration
	ServerAliveCount int
	BindAddress      string
	AddressFamily    string // "tcp", "tcp4", "tcp6"
	PreferredAuth    []string

	raw map[string][]string // for the comparison with ssh -G
}

// Jump is one hop of ProxyJump.
type Jump struct {
	User, Host string
	Port       int // 0 when not given
}

func (j Jump) String() string {
	s := j.Host
	if j.User != "" {
		s = j.User + "@" + s
	}
	if j.Port != 0 {
		s += ":" + strconv.Itoa(j.Port)
	}
	return s
}

func (r *resolver) settings() (*Settings, error) {
	s := &Settings{
		Host: r.q.Host, HostName: r.hostName(), User: r.first("user"), UserOrLocal: r.user(), Port: 22, raw: r.vals,
		IdentitiesOnly:    isYes(r.first("identitiesonly")),
		HashKnownHosts:    isYes(r.first("hashknownhosts")),
		HostKeyAlias:      r.first("hostkeyalias"),
		HostKeyAlgorithms: r.first("hostkeyalgorithms"),
		BindAddress:       r.first("bindaddress"),
		AddressFamily:     map[string]string{"inet": "tcp4", "inet6": "tcp6"}[strings.ToLower(r.first("addressfamily"))],
		NoPubkey:          isNo(r.first("pubkeyauthentication")),
		NoPassword:        isNo(r.first("passwordauthentication")),
		NoKbdInteractive:  isNo(r.first("kbdinteractiveauthentication")),
		StrictHostKey:     strict(r.first("stricthostkeychecking")),
		ServerAliveCount:  3,
	}
	s.AddressFamily = cmp.Or(s.AddressFamily, "tcp")
	if v := r.first("preferredauthentications"); v != "" {
		s.PreferredAuth = strings.Split(v, ",")
	}
	var err error
	num := func(keyword string, into *int) {
		if v := r.first(keyword); v != "" && err == nil {
			n, e := strconv.Atoi(v)
			if e != nil || n < 0 || keyword == "port" && (n == 0 || n > 65535) {
				err = fmt.Errorf("the ssh_config files give %s the invalid value %q for %s: expected a number in its range", keyword, v, r.q.Host)
				return
			}
			*into = n
		}
	}
	num("port", &s.Port)
	num("serveralivecountmax", &s.ServerAliveCount)
	seconds := func(keyword string, into *time.Duration) {
		if v := r.given(keyword); v != "" && err == nil {
			d, e := parseTime(v)
			if e != nil {
				err = fmt.Errorf("the ssh_config files give %s the invalid value %q for %s: expected a duration", keyword, v, r.q.Host)
			}
			*into = d
		}
	}
	seconds("connecttimeout", &s.ConnectTimeout)
	seconds("serveraliveinterval", &s.ServerAlive)
	if err != nil {
		return nil, err
	}
	tk := r.tokensFor(s)
	path := func(v string) string {
		if err != nil {
			return ""
		}
		var out string
		if out, err = tk.expand(env(v), "CLdhijklnpru"); err != nil {
			return ""
		}
		return r.tilde(out)
	}
	paths := func(keyword string, fallback ...string) (out []string, none bool) {
		list := r.vals[keyword]
		if len(list) == 0 {
			list = fallback
		}
		for _, v := range list {
			if strings.EqualFold(v, "none") {
				none = true
				continue
			}
			out = append(out, path(v))
		}
		return out, none
	}
	s.IdentityFiles, s.IdentityNone = paths("identityfile")
	s.CertificateFiles, _ = paths("certificatefile")
	s.UserKnownHosts, _ = paths("userknownhostsfile", "~/.ssh/known_hosts", "~/.ssh/known_hosts2")
	s.GlobalKnownHosts, _ = paths("globalknownhostsfile", "/etc/ssh/ssh_known_hosts", "/etc/ssh/ssh_known_hosts2")
	s.RevokedHostKeys = path(r.given("revokedhostkeys"))
	s.ControlPath = path(strings.ReplaceAll(r.given("controlpath"), hashToken, "%"+hashToken))
	switch v := r.first("identityagent"); {
	case v == "" || v == "SSH_AUTH_SOCK":
	case strings.EqualFold(v, "none"):
		s.NoAgent = true
	case strings.HasPrefix(v, "$") && !strings.HasPrefix(v, "${"):
		s.IdentityAgent = os.Getenv(v[1:])
	default:
		s.IdentityAgent = path(v)
	}
	if v := r.given("proxycommand"); v != "" && err == nil {
		s.ProxyCommand, err = tk.expand(v, "hnprCLdijklu")
	}
	if v := r.given("proxyjump"); v != "" && err == nil {
		s.ProxyJump, err = ParseJumps(v)
		for i := range s.ProxyJump {
			if err == nil {
				s.ProxyJump[i].Host, err = tk.expand(s.ProxyJump[i].Host, "hnpr")
			}
			if err == nil {
				s.ProxyJump[i].User, err = tk.expand(s.ProxyJump[i].User, "hnpr")
			}
		}
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// ParseJumps parses the value of ProxyJump: [user@]host[:port] or ssh:// URIs,
// separated by commas, the first hop first.
func ParseJumps(v string) ([]Jump, error) {
	var out []Jump
	for part := range strings.SplitSeq(v, ",") {
		orig := part
		part = strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(part), "ssh://"), "/")
		var j Jump
		if i := strings.LastIndexByte(part, '@'); i >= 0 {
			j.User, part = part[:i], part[i+1:]
		}
		j.Host = part
		if host, port, err := net.SplitHostPort(part); err == nil {
			n, err := strconv.Atoi(port)
			if err != nil || n < 1 || n > 65535 {
				return nil, fmt.Errorf("the jump host %q has an invalid port", orig)
			}
			j.Host, j.Port = host, n
		}
		j.Host = strings.TrimSuffix(strings.TrimPrefix(j.Host, "["), "]")
		if j.Host == "" {
			return nil, fmt.Errorf("%q isn't a valid jump host: expected [user@]host[:port]", orig)
		}
		out = append(out, j)
	}
	return out, nil
}

func strict(v string) string {
	switch strings.ToLower(v) {
	case "yes", "true":
		return "yes"
	case "no", "false", "off":
		return "no"
	case "accept-new":
		return "accept-new"
	}
	return "ask"
}

func isNo(s string) bool { return strings.EqualFold(s, "no") || strings.EqualFold(s, "false") }

// parseTime reads OpenSSH's time format: seconds, or a sum like 1h30m.
func parseTime(v string) (time.Duration, error) {
	var total time.Duration
	n, digits := 0, false
	for _, c := range strings.ToLower(v) {
		if c >= '0' && c <= '9' {
			if n > 1e8 {
				return 0, fmt.Errorf("%q is too long a time", v)
			}
			n, digits = n*10+int(c-'0'), true
			continue
		}
		unit, ok := map[rune]time.Duration{'s': time.Second, 'm': time.Minute, 'h': time.Hour, 'd': 24 * time.Hour, 'w': 7 * 24 * time.Hour}[c]
		if !ok || !digits {
			return 0, fmt.Errorf("%q is not a time", v)
		}
		total += time.Duration(n) * unit
		n, digits = 0, false
	}
	return total + time.Duration(n)*time.Second, nil
}

// tokens are the values of percent tokens.
type tokens map[byte]string

func (t tokens) expand(s, allowed string) (string, error) {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '%' {
			b.WriteByte(s[i])
			continue
		}
		i++
		if i == len(s) {
			return "", fmt.Errorf("%q ends with a lone %%", s)
		}
		if s[i] == '%' {
			b.WriteByte('%')
			continue
		}
		v, ok := t[s[i]]
		if !ok || !strings.Contains(allowed, s[i:i+1]) {
			return "", fmt.Errorf("%q uses the unsupported token %%%c", s, s[i])
		}
		b.WriteString(v)
	}
	return b.String(), nil
}

func (r *resolver) tokens() tokens {
	port := 22
	if n, err := strconv.Atoi(r.first("port")); err == nil {
		port = n
	}
	return r.tokensFor(&Settings{HostName: r.hostName(), Port: port, UserOrLocal: r.user(),
		HostKeyAlias: r.first("hostkeyalias")})
}

func (r *resolver) tokensFor(s *Settings) tokens {
	hn, _ := os.Hostname()
	short, _, _ := strings.Cut(hn, ".")
	port := strconv.Itoa(s.Port)
	key, jump := cmp.Or(s.HostKeyAlias, r.q.Host), r.given("proxyjump")
	sum := sha1.Sum([]byte(hn + s.HostName + port + s.UserOrLocal + jump))
	return tokens{'h': s.HostName, 'n': r.q.Host, 'p': port, 'r': s.UserOrLocal, 'u': r.localUser, 'd': r.home,
		'L': short, 'l': hn, 'k': key, 'i': strconv.Itoa(os.Getuid()), 'j': jump, 'C': hex.EncodeToString(sum[:])}
}

// env expands ${NAME}, as OpenSSH does in paths; nothing else that starts with
// a dollar is touched.
func env(s string) string {
	return variable.ReplaceAllStringFunc(s, func(v string) string { return os.Getenv(v[2 : len(v)-1]) })
}

var variable = regexp.MustCompile(`\$\{[^}]*\}`)

// DefaultIdentities are the key files tried when none is configured.
func DefaultIdentities() []string {
	dir := filepath.Join(home(), ".ssh")
	var out []string
	for _, n := range []string{"id_ed25519", "id_ecdsa", "id_rsa", "id_ecdsa_sk", "id_ed25519_sk"} {
		out = append(out, filepath.Join(dir, n))
	}
	return out
}
