package dial

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps/ssh/config"
)

// Spec is how to reach one host. What is not set here comes from the user's
// ssh_config, looked up under Address.
type Spec struct {
	Name    string // for messages
	Address string // what a user would write after "ssh"; "" means Name
	Port    int    // 0: ssh_config, then 22
	User    string

	// Identities are private key files, or public ones whose private half an
	// agent holds. IdentitiesOnly nil leaves it to ssh_config.
	Identities     []string
	IdentitiesOnly *bool
	Certificate    string // of the user, beside an identity
	Password       secret.Text
	Passphrase     secret.Text // of the identities

	// These are for the sessions on the connection.
	Sudo         bool
	SudoUser     string // "" is root
	SudoPassword secret.Text

	ProxyJump    string // as in ssh_config; "none" goes there directly
	KnownHosts   []string
	HostKeyCheck string // "" (ssh_config), "yes", "accept-new"
	ConfigFile   string // "" is ~/.ssh/config and the system's; "none" reads none

	ConnectTimeout time.Duration
	KeepAlive      time.Duration

	Own bool // a connection that ssh shares isn't enough
}

// Defaults of the times.
const (
	ConnectTimeout = 20 * time.Second
	KeepAlive      = 15 * time.Second
)

// login is how long a host that accepts connections may take to let the user in. A short
// connect time-out is meant to skip hosts that are down, not busy ones.
func (h *host) login() time.Duration { return max(h.timeout, ConnectTimeout) }

// host is a Spec with all settings decided.
type host struct {
	Spec
	set *config.Settings
	// explicit: somebody chose the identities, they are not the defaults.
	explicit   bool
	identities []string
	only       bool
	certs      []string
	jumps      []config.Jump
	command    string
	known      []string
	record     string // the file of the user where new keys go, "" for none
	strict     string // "yes" or "accept-new"
	timeout    time.Duration
	alive      time.Duration
	aliveMax   int
}

// addr is host:port to connect to.
func (h *host) addr() string { return net.JoinHostPort(h.set.HostName, strconv.Itoa(h.set.Port)) }

func (h *host) user() string { return h.set.UserOrLocal }

// String is how messages name the host: m1 (ops@10.0.0.11:22).
func (h *host) String() string {
	at := fmt.Sprintf("%s@%s", h.user(), h.addr())
	if h.Name == "" || h.Name == h.set.HostName {
		return at
	}
	return h.Name + " (" + at + ")"
}

func (s Spec) query() config.Query {
	return config.Query{Host: s.Address, User: s.User, Port: s.Port, File: expandHome(s.ConfigFile)}
}

func resolve(ctx context.Context, s Spec) (*host, error) {
	s.Address = cmp.Or(s.Address, s.Name)
	set, err := config.Resolve(ctx, s.query())
	if err != nil {
		return nil, err
	}
	h := &host{Spec: s, set: set, identities: set.IdentityFiles, explicit: len(set.IdentityFiles) > 0, only: set.IdentitiesOnly,
		certs: set.CertificateFiles, jumps: set.ProxyJump, command: set.ProxyCommand,
		timeout: cmp.Or(s.ConnectTimeout, set.ConnectTimeout, ConnectTimeout),
		alive:   cmp.Or(s.KeepAlive, set.ServerAlive, KeepAlive), aliveMax: cmp.Or(set.ServerAliveCount, 3)}
	if len(s.Identities) > 0 {
		h.identities, h.explicit = nil, true
		for _, p := range s.Identities {
			h.identities = append(h.identities, expandHome(p))
		}
	}
	if !h.explicit && !set.IdentityNone {
		h.identities = config.DefaultIdentities()
	}
	if s.IdentitiesOnly != nil {
		h.only = *s.IdentitiesOnly
	}
	if s.Certificate != "" {
		h.certs = []string{expandHome(s.Certificate)}
	}
	switch {
	case s.ProxyJump == "none":
		h.jumps, h.command = nil, ""
	case s.ProxyJump != "":
		h.command = ""
		if h.jumps, err = config.ParseJumps(s.ProxyJump); err != nil {
			return nil, err
		}
	}
	h.jumps = slices.DeleteFunc(slices.Clone(h.jumps), func(j config.Jump) bool {
		// A pattern such as "Host *" also covers the jump host itself, which
		// is then reached directly.
		return strings.EqualFold(j.Host, s.Address) && (j.Port == 0 || j.Port == set.Port)
	})
	own := set.UserKnownHosts
	h.known = slices.Concat(own, set.GlobalKnownHosts)
	if len(s.KnownHosts) > 0 {
		own = nil
		for _, p := range s.KnownHosts {
			own = append(own, expandHome(p))
		}
		h.known = own
	}
	if i := slices.IndexFunc(own, func(p string) bool { return p != os.DevNull }); i >= 0 {
		h.record = own[i]
	}
	// "no" and "off" turn the check off, which isn't supported.
	h.strict = "yes"
	if set.StrictHostKey == "accept-new" {
		h.strict = "accept-new"
	}
	switch s.HostKeyCheck {
	case "":
	case "yes", "accept-new":
		h.strict = s.HostKeyCheck
	default:
		return nil, fmt.Errorf("invalid host key check %q: expected \"yes\" or \"accept-new\"", s.HostKeyCheck)
	}
	return h, nil
}

// via is the Spec of a jump host of h: its own settings from ssh_config, with
// what h says about how to check and where to look, and, where ssh_config names
// no identity for it, the identities of h.
func (h *host) via(j config.Jump, before []config.Jump) Spec {
	s := Spec{Name: j.Host, Address: j.Host, Port: j.Port, User: j.User, KnownHosts: h.KnownHosts, HostKeyCheck: h.HostKeyCheck,
		ConfigFile: h.ConfigFile, ConnectTimeout: h.ConnectTimeout, KeepAlive: h.KeepAlive}
	list := make([]string, len(before))
	for i, b := range before {
		if strings.Contains(b.Host, ":") {
			b.Host = "[" + b.Host + "]"
		}
		list[i] = b.String()
	}
	s.ProxyJump = strings.Join(list, ",")
	return s
}

func expandHome(p string) string {
	if p == "~" || strings.HasPrefix(p, "~/") {
		if h, err := os.UserHomeDir(); err == nil {
			return filepath.Join(h, p[1:])
		}
	}
	return p
}
