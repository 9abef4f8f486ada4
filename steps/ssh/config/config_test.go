package config

import (
	"context"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/steps/ssh/pattern"
)

// The same files are given to OpenSSH ("ssh -G") and to Resolve; what is
// compared are the words of the files that were chosen. OpenSSH 8.4 to 10.5
// agree on these; other cases are in TestWhereOpenSSHVersionsDiffer.
var files = map[string]string{
	"plain": `
Host web
  HostName 10.0.0.1
  Port 2222
  User deploy
  IdentityFile ~/.ssh/one
  IdentityFile ~/.ssh/two
Host *
  User other
  IdentityFile ~/.ssh/three
  IdentityFile ~/.ssh/one
`,
	"equals and case":           "HOST=web\nhostname = 10.9.8.7\n\tPORT=  44\nuser=\"some one\"\n",
	"negation":                  "Host * !web\n User no\nHost w?b\n User yes\n",
	"negation first":            "Host !web *\n User no\n",
	"wildcards":                 "Host *.example.com\n User a\nHost web*\n User b\n",
	"upper host":                "Host WEB\n User upper\nHost *\n User lower\n",
	"quotes":                    "Host \"web\"\n User \"a b\"\n IdentityFile \"/with space/id\" \n",
	"old names":                 "DSAAuthentication no\nIdentityFile2 /a\nIdentityFile /b\n",
	"hash in a word":            "User x#y\n",
	"tokens in HostName":        "Host web\n HostName %h.example.com\n",
	"match host":                "Host web\n HostName real.example.com\nMatch host *.EXAMPLE.com\n User matched\nMatch host web\n Port 99\n",
	"match originalhost":        "Host web\n HostName real\nMatch originalhost web\n User o\nMatch !originalhost web\n Port 9\n",
	"match user":                "Host web\n User joe\nMatch user jo*,root\n Port 9\n",
	"match user negated":        "Host web\n User joe\nMatch user *,!joe\n Port 9\nMatch !user ann\n Port 10\n",
	"match localuser":           "Match localuser nobody\n Port 9\nMatch localuser root\n Port 10\n",
	"match exec":                "Match exec \"test %h = web\"\n Port 9\nMatch exec false\n User nobody\nMatch !exec false\n User yes\n",
	"match several":             "Match host web exec true user root\n Port 9\nMatch host other exec true\n User no\n",
	"match all":                 "Match all\n Port 9\nHost nothing\n Port 8\nMatch all\n User last\n",
	"match final":               "Match final all\n User final\nHost web\n HostName real\nMatch final host real\n Port 8\n",
	"match final first":         "Match final\n Port 7\nMatch all\n Port 8\n",
	"match canonical":           "Match canonical all\n Port 7\nMatch all\n User u\n",
	"match not final":           "Match !final all\n Port 7\nMatch all\n User u\n",
	"jump":                      "Host web\n ProxyJump a@j1:2200,j2\nHost *\n ProxyCommand nc %h %p\n",
	"jump none":                 "Host web\n ProxyJump none\nHost *\n ProxyJump j\n",
	"command wins":              "Host web\n ProxyCommand ssh -W \"%h:%p\" bastion\nHost *\n ProxyJump j\n",
	"include":                   "Include INC\nHost *\n User outer\n",
	"include in host":           "Host other\n Include INC\nHost web\n Port 9\n",
	"include then more":         "Host web\n Include INC\n Port 10\n",
	"include two":               "Host web\n Include INC INC2\n User after\n",
	"include a directory":       "Include DIR/*\nHost *\n User outer\n",
	"include hidden files":      "Include DIR/.*.swp DIR/o*\nHost *\n User outer\n",
	"include absent":            "Include /does/not/exist/*\nHost web\n Port 9\n",
	"known hosts":               "UserKnownHostsFile ~/.ssh/k1 \"/k 2\"\nGlobalKnownHostsFile none\nStrictHostKeyChecking accept-new\nHostKeyAlias alias\n",
	"strict off":                "StrictHostKeyChecking off\nStrictHostKeyChecking yes\n",
	"identity none":             "IdentityFile none\nIdentitiesOnly yes\nIdentityAgent ~/.agent.sock\nCertificateFile ~/c-cert.pub\n",
	"times":                     "ConnectTimeout 1m30\nServerAliveInterval 5\nServerAliveCountMax 7\n",
	"methods":                   "PubkeyAuthentication no\nPasswordAuthentication no\nKbdInteractiveAuthentication no\n",
	"old names last":            "KbdInteractiveAuthentication yes\nSKeyAuthentication no\nPubkeyAuthentication yes\nDSAAuthentication no\n",
	"crlf":                      "Host web\r\n Port 9\r\n",
	"empty words":               "\n\n   \n#c\n  # d\nHost web\n\n Port   9   \n",
	"host in final pass":        "Host real\n User renamed\nHost web\n HostName real\nMatch final all\n Port 8\n",
	"host in final pass 2":      "CanonicalizeHostname yes\nHost real.example.com\n User renamed\nHost web\n HostName real.example.com\n",
	"final host pattern":        "Host web\n HostName web.int\nMatch final host *.int\n User u\n ProxyJump j\n",
	"match list neg":            "Match host *,!other\n Port 9\n",
	"host comma":                "Host web,other\n Port 9\n",
	"host quoted neg":           "Host * \"!web\"\n Port 9\n",
	"command none then jump":    "ProxyCommand none\nProxyJump j\n",
	"jump v6":                   "ProxyJump a@[::1]:2200,[fe80::2]\n",
	"match exec user":           "Match exec \"test %r = root && test %u = root && test %p = 22 && test %n = web\"\n Port 9\n",
	"match exec after hostname": "Host web\n HostName real\nMatch exec \"test %h = real\"\n Port 9\n",
	"include between":           "Host web\n User u\n Include INC2\n IdentityFile /x\nHost *\n IdentityFile /y\n",
	"tabs":                      "Host\tweb\n\tPort\t=\t9\n",
	"command equals":            "ProxyCommand=nc %h %p\n",
	"identity dup in blocks":    "IdentityFile /a\nHost web\n IdentityFile /a\n IdentityFile /b\n",
	"identity none then":        "Host web\n IdentityFile none\nHost *\n IdentityFile /b\n",
	"match user after final":    "Match final user joe\n Port 9\nHost web\n User joe\n",
	"hostname twice":            "HostName %h.a\nHostName b\n",
	"v6 hostname":               "Host web\n HostName fe80::1%%lo\n",
}

const (
	included  = "User inc\nHost web\n IdentityFile /inc\nHost other\n Port 7\n"
	included2 = "Port 77\nMatch host nothing\n User no\n"
)

func TestSameAsOpenSSH(t *testing.T) {
	bin, err := exec.LookPath("ssh")
	if err != nil {
		t.Skip("ssh is not installed: nothing to compare with")
	}
	if account, err := user.Current(); err == nil {
		t.Setenv("HOME", account.HomeDir) // OpenSSH ignores the variable
	}
	for name, text := range files {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			put := func(n, s string) string {
				p := filepath.Join(dir, n)
				if err := os.WriteFile(p, []byte(s), 0o600); err != nil {
					t.Fatal(err)
				}
				return p
			}
			if err := os.MkdirAll(filepath.Join(dir, "d", "old"), 0o700); err != nil {
				t.Fatal(err)
			}
			put("d/.web.swp", "Host web\n HostName 10.0.0.9\n")
			text = strings.ReplaceAll(text, "DIR", filepath.Dir(put("d/web", "Host web\n Port 8\n")))
			text = strings.ReplaceAll(text, "INC2", put("inc2", included2))
			text = strings.ReplaceAll(text, "INC", put("inc", included))
			conf := put("config", text)
			for _, host := range []string{"web", "other", "web.example.com", "WEB"} {
				out, err := exec.Command(bin, "-G", "-F", conf, host).Output()
				if err != nil {
					t.Fatalf("ssh -G %s: %v", host, err)
				}
				want := map[string][]string{}
				for l := range strings.SplitSeq(string(out), "\n") {
					k, v, _ := strings.Cut(l, " ")
					want[k] = append(want[k], v)
				}
				s, err := Resolve(context.Background(), Query{Host: host, File: conf})
				if err != nil {
					t.Fatal(err)
				}
				// OpenSSH lowers the name for the connection; a name
				// service does not care, known_hosts is looked up lowered.
				check(t, host, "hostname", []string{strings.ToLower(s.HostName)}, lowered(want["hostname"]))
				check(t, host, "user", []string{s.UserOrLocal}, want["user"])
				check(t, host, "port", []string{itoa(s.Port)}, want["port"])
				for _, k := range []string{"identityfile", "certificatefile"} {
					if raw := s.raw[k]; raw != nil {
						check(t, host, k, raw, want[k])
					} else if k == "certificatefile" && want[k] != nil {
						t.Errorf("%s: %s: OpenSSH has %q", host, k, want[k])
					}
				}
				if s.raw["userknownhostsfile"] != nil {
					check(t, host, "userknownhostsfile", []string{strings.Join(s.UserKnownHosts, " ")}, want["userknownhostsfile"])
				}
				if s.raw["globalknownhostsfile"] != nil && s.GlobalKnownHosts != nil {
					check(t, host, "globalknownhostsfile", []string{strings.Join(s.GlobalKnownHosts, " ")}, want["globalknownhostsfile"])
				}
				if s.IdentityAgent != "" {
					check(t, host, "identityagent", []string{s.IdentityAgent}, want["identityagent"])
				}
				for _, k := range []string{"hostkeyalias", "proxycommand", "proxyjump", "tag"} {
					raw := s.raw[k]
					if len(raw) == 1 && strings.EqualFold(raw[0], "none") {
						raw = nil
					}
					check(t, host, k, raw, want[k])
				}
				check(t, host, "stricthostkeychecking", []string{strictWord(s.StrictHostKey)}, want["stricthostkeychecking"])
				check(t, host, "identitiesonly", []string{yesNo(s.IdentitiesOnly)}, want["identitiesonly"])
				pubkey := switches.Replace(want["pubkeyauthentication"][0])
				check(t, host, "pubkeyauthentication", []string{yesNo(!s.NoPubkey)}, []string{pubkey})
				check(t, host, "passwordauthentication", []string{yesNo(!s.NoPassword)}, want["passwordauthentication"])
				check(t, host, "kbdinteractiveauthentication", []string{yesNo(!s.NoKbdInteractive)}, want["kbdinteractiveauthentication"])
				check(t, host, "serveraliveinterval", []string{itoa(int(s.ServerAlive / time.Second))}, want["serveraliveinterval"])
				check(t, host, "serveralivecountmax", []string{itoa(s.ServerAliveCount)}, want["serveralivecountmax"])
				if s.ConnectTimeout != 0 {
					check(t, host, "connecttimeout", []string{itoa(int(s.ConnectTimeout / time.Second))}, want["connecttimeout"])
				}
			}
		})
	}
}

func TestWhereOpenSSHVersionsDiffer(t *testing.T) {
	for _, c := range []struct{ text, key, want, dissent string }{
		{"User 'a b'\n", "user", "a b", "8.4"},
		{"Host web # not a pattern\n Port 23 # why\n", "port", "23", "8.4"},
		{"IdentityFile /a\\ b\\\\c\n", "identityfile", `/a b\c`, "8.4"},
		{"ChallengeResponseAuthentication yes\nKbdInteractiveAuthentication no\n",
			"kbdinteractiveauthentication", "yes", "8.4"},
		{"User ann\nMatch host=web user=\"ann\"\n Port 9\n", "port", "9", "9.9"},
		{"Match host = web\n Port 9\n", "port", "9", "9.9 to 10.5"},
		{"ProxyJump none\nProxyCommand nc %h %p\n", "proxycommand", "nc %h %p", "8.7 to 10.2, unless Debian patched it"},
	} {
		conf := filepath.Join(t.TempDir(), "config")
		if err := os.WriteFile(conf, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := Resolve(t.Context(), Query{Host: "web", File: conf})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.raw[c.key]; !slices.Equal(got, []string{c.want}) {
			t.Errorf("%q: %s is %q, want %q as in OpenSSH other than %s", c.text, c.key, got, c.want, c.dissent)
		}
	}
}

func check(t *testing.T, host, key string, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: %s: got %q, OpenSSH has %q", host, key, got, want)
	}
}

func lowered(in []string) (out []string) {
	for _, s := range in {
		out = append(out, strings.ToLower(s))
	}
	return out
}

func itoa(n int) string { return strconv.Itoa(n) }

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// switches turns the words that OpenSSH prints since 8.9 into the earlier ones.
var switches = strings.NewReplacer("true", "yes", "false", "no")

func strictWord(s string) string {
	return map[string]string{"yes": "true", "no": "false"}[s] + map[string]string{"ask": "ask", "accept-new": "accept-new"}[s]
}

func TestTokensAndHops(t *testing.T) {
	t.Setenv("KEYS", "/keys")
	conf := filepath.Join(t.TempDir(), "config")
	text := "Host web\n HostName 10.0.0.1\n Port 2222\n User u\n ProxyCommand nc %h %p %r %n %%\n IdentityFile ${KEYS}/%n-%h\nHost far\n ProxyJump one@a:1,b,ssh://c@[::1]:3\n"
	if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := Resolve(context.Background(), Query{Host: "web", File: conf})
	if err != nil {
		t.Fatal(err)
	}
	if s.ProxyCommand != "nc 10.0.0.1 2222 u web %" || s.IdentityFiles[0] != "/keys/web-10.0.0.1" {
		t.Errorf("got %q and %q", s.ProxyCommand, s.IdentityFiles)
	}
	s, err = Resolve(context.Background(), Query{Host: "far", File: conf, Port: 7, User: "given"})
	if err != nil {
		t.Fatal(err)
	}
	want := []Jump{{"one", "a", 1}, {"", "b", 0}, {"c", "::1", 3}}
	if !slices.Equal(s.ProxyJump, want) || s.Port != 7 || s.User != "given" {
		t.Errorf("got %v, %d, %q", s.ProxyJump, s.Port, s.User)
	}
}

// ssh -G would need a name service to compare with.
// TestNewerThanOpenSSH9 has what older versions of ssh don't know: localnetwork (9.4) and
// tokens in Include (9.9).
func TestNewerThanOpenSSH9(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("CONFIG_DIR", dir)
	if err := os.WriteFile(filepath.Join(dir, "web.conf"), []byte("Port 7\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for text, port := range map[string]int{
		"Match localnetwork 203.0.113.0/24,127.0.0.0/8\n Port 9\n": 9,
		"Match localnetwork 203.0.113.0/24\n Port 9\n":             22,
		"Match !localnetwork 203.0.113.0/24 host web\n Port 9\n":   9,
		"Include ${CONFIG_DIR}/%n.conf\n":                          7,
		"Match localnetwork home\n Port 9\n":                       -1,
		"Match localnetwork 127.0.0.1/8\n Port 9\n":                -1,
		"Include " + dir + "/%z\n":                                 -1,
	} {
		conf := filepath.Join(dir, "config")
		if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := Resolve(t.Context(), Query{Host: "web", File: conf})
		if (err != nil) != (port < 0) || err == nil && s.Port != port {
			t.Errorf("%q: %+v, %v", text, s, err)
		}
	}
}

func TestCanonicalDomains(t *testing.T) {
	conf := filepath.Join(t.TempDir(), "config")
	lookup := func(_ context.Context, host string) ([]string, error) {
		if host == "web.b.example.com." {
			return []string{"192.0.2.1"}, nil
		}
		return nil, os.ErrNotExist
	}
	for text, want := range map[string]string{
		"CanonicalizeHostname yes\n":                        "u0@web.b.example.com",
		"CanonicalizeHostname yes\nCanonicalizeMaxDots 0\n": "u0@web.b.example.com",
		"CanonicalizeHostname yes\nProxyJump j\n":           "@web",
		"CanonicalizeHostname always\nProxyJump j\n":        "u0@web.b.example.com",
		"CanonicalizeHostname yes\nHostName far.away.net\n": "@far.away.net",
		"CanonicalizeHostname yes\nHostName 192.0.2.7\n":    "@192.0.2.7",
		"": "@web",
	} {
		text += "CanonicalDomains a.example.com b.example.com\nHost *.b.example.com\n User u0\n"
		if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := Resolve(context.Background(), Query{Host: "web", File: conf, Lookup: lookup})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.User + "@" + s.HostName; got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestMistakesNameTheLine(t *testing.T) {
	for text, want := range map[string]string{
		"Host a\n User \"b\n":      "line 2: unclosed quotation mark",
		"\nPort\n":                 "line 2: the keyword has no argument",
		"Match colour blue\n":      "line 1: unknown criterion \"colour\" of Match",
		"Match host\n":             "line 1: \"Match host\" needs an argument",
		"Match all host web\n":     "line 1: \"Match all\" can't be combined",
		"Port many\n":              "expected a number",
		"ProxyCommand nc %x\n":     "the unsupported token %x",
		"HostName %x\n":            "HostName \"%x\" uses the unsupported token %x",
		"ProxyJump a:99999\n":      "an invalid port",
		"ConnectTimeout forever\n": "expected a duration",
	} {
		conf := filepath.Join(t.TempDir(), "config")
		if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Resolve(context.Background(), Query{Host: "web", File: conf})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

// Splitting never panics, and joining the quoted words gives them back.
func FuzzLine(f *testing.F) {
	for _, text := range files {
		for l := range strings.SplitSeq(text, "\n") {
			f.Add(l)
		}
	}
	f.Add("a \"b\\\" c\" 'd'")
	f.Fuzz(func(t *testing.T, text string) {
		l, ok, err := lexLine(text)
		if !ok || err != nil {
			return
		}
		quoted := make([]string, len(l.args))
		for i, a := range l.args {
			quoted[i] = "\"" + strings.NewReplacer("\\", "\\\\", "\"", "\\\"").Replace(a) + "\""
		}
		again, err := splitArgs(strings.Join(quoted, " "))
		if err != nil || !slices.Equal(again, l.args) {
			t.Errorf("%q became %q, %v", l.args, again, err)
		}
		pattern.Fold(text, l.args)
	})
}
