package lab

import (
	"strings"
	"testing"
)

func TestArchiveOnly(t *testing.T) {
	origins := map[string]string{
		"http://mirror.example/debian bookworm":    "Debian",
		"https://packages.example/tool bookworm":   "Tool Vendor",
		"http://mirror.example/ubuntu noble":       "Ubuntu",
		"http://mirror.example/signed-by bookworm": "Debian",
	}
	for name, c := range map[string]struct {
		file, text      string
		machine, wanted string
		want            string
	}{
		"deb822 of a Debian machine": {"debian.sources", `Types: deb deb-src
# a comment
URIs: http://deb.example/debian
Suites: bookworm bookworm-updates
Components: main non-free-firmware
Signed-By: /usr/share/keyrings/debian-archive-keyring.gpg

Types: deb
URIs: http://deb.example/debian-security
Suites: bookworm-security
Components: main
Signed-By: /usr/share/keyrings/debian-archive-keyring.gpg
`, "bookworm", "bookworm", `Types: deb
URIs: http://deb.example/debian
Suites: bookworm bookworm-updates
Components: main non-free-firmware
Signed-By: /usr/share/keyrings/debian-archive-keyring.gpg

Types: deb
URIs: http://deb.example/debian-security
Suites: bookworm-security
Components: main
Signed-By: /usr/share/keyrings/debian-archive-keyring.gpg
`},
		"lines of an Ubuntu machine": {"sources.list", `# deb cdrom:[Ubuntu]/ jammy main
deb http://archive.example/ubuntu jammy main restricted universe # usual
deb http://archive.example/ubuntu/ jammy-updates main
deb-src http://archive.example/ubuntu jammy main
deb cdrom:[Ubuntu]/ jammy main
`, "jammy", "jammy", `Types: deb
URIs: http://archive.example/ubuntu
Suites: jammy
Components: main restricted universe

Types: deb
URIs: http://archive.example/ubuntu/
Suites: jammy-updates
Components: main
`},
		"another release":                 {"sources.list", "deb http://deb.example/debian bookworm main\ndeb http://deb.example/debian-security bookworm-security main\n", "bookworm", "trixie", "Types: deb\nURIs: http://deb.example/debian\nSuites: trixie\nComponents: main\n\nTypes: deb\nURIs: http://deb.example/debian-security\nSuites: trixie-security\nComponents: main\n"},
		"a vendor's component":            {"docker.list", "deb [arch=amd64 signed-by=/etc/apt/keyrings/docker.asc] https://docker.example/linux/debian bookworm stable\n", "bookworm", "bookworm", ""},
		"a vendor's suite":                {"pgdg.list", "deb https://pg.example/pub bookworm-pgdg main\n", "bookworm", "bookworm", ""},
		"a vendor's key":                  {"v.list", "deb [signed-by=/usr/share/keyrings/vendor-archive-keyring.gpg] https://vendor.example bookworm main\n", "bookworm", "bookworm", ""},
		"a vendor's origin":               {"v.list", "deb https://packages.example/tool bookworm main\n", "bookworm", "bookworm", ""},
		"a mirror with a key of its own":  {"m.list", "deb [signed-by=/etc/apt/keyrings/company.gpg] http://mirror.example/debian bookworm main\n", "bookworm", "bookworm", "Types: deb\nURIs: http://mirror.example/debian\nSuites: bookworm\nComponents: main\nSigned-By: /etc/apt/keyrings/company.gpg\n"},
		"a machine's unsigned mirror":     {"m.list", "deb [trusted=yes] http://10.0.0.1/debian bookworm main\n", "bookworm", "bookworm", "Types: deb\nURIs: http://10.0.0.1/debian\nSuites: bookworm\nComponents: main\nTrusted: yes\n"},
		"disabled":                        {"off.sources", "Enabled: no\nTypes: deb\nURIs: http://deb.example/debian\nSuites: bookworm\nComponents: main\n", "bookworm", "bookworm", ""},
		"sources only":                    {"src.sources", "Types: deb-src\nURIs: http://deb.example/debian\nSuites: bookworm\nComponents: main\n", "bookworm", "bookworm", ""},
		"another release's entry":         {"old.list", "deb http://deb.example/debian bullseye main\n", "bookworm", "bookworm", ""},
		"a flat repository":               {"flat.list", "deb http://deb.example/flat ./\n", "bookworm", "bookworm", ""},
		"fields over several lines":       {"x.sources", "Types: deb\nURIs: http://a.example/debian\n http://b.example/debian\nSuites: bookworm\nComponents: main\n", "bookworm", "bookworm", "Types: deb\nURIs: http://a.example/debian http://b.example/debian\nSuites: bookworm\nComponents: main\n"},
		"end of lines as Windows has it":  {"x.list", "deb http://deb.example/debian bookworm main\r\n", "bookworm", "bookworm", "Types: deb\nURIs: http://deb.example/debian\nSuites: bookworm\nComponents: main\n"},
		"the old form of security suites": {"x.list", "deb http://deb.example/security buster/updates main\n", "buster", "buster", "Types: deb\nURIs: http://deb.example/security\nSuites: buster/updates\nComponents: main\n"},
	} {
		t.Run(name, func(t *testing.T) {
			kept := archiveOnly(parseSources(c.file, c.text), c.machine, c.wanted, func(uri, suite string) string { return origins[uri+" "+suite] })
			if got := renderSources(kept); got != c.want {
				t.Errorf("got:\n%s\nwant:\n%s", got, c.want)
			}
		})
	}
}

// What renderSources writes must read back as it was.
func TestSourcesRoundTrip(t *testing.T) {
	text := "Types: deb\nURIs: http://a.example/debian\nSuites: bookworm\nComponents: main\nSigned-By: \n -----BEGIN PGP PUBLIC KEY BLOCK-----\n .\n mQINB\n -----END PGP PUBLIC KEY BLOCK-----\n"
	once := renderSources(parseDeb822(text))
	if !strings.Contains(once, "\n mQINB\n") {
		t.Fatalf("the embedded key is lost:\n%s", once)
	}
	if twice := renderSources(parseDeb822(once)); twice != once {
		t.Errorf("first:\n%s\nsecond:\n%s", once, twice)
	}
}

func TestProxySettings(t *testing.T) {
	got := strings.Join(proxySettings(`APT::Architecture "amd64";
Acquire::http::Proxy "http://proxy.example:3142";
Acquire::http::Proxy::mirror.example "DIRECT";
Acquire::https::Proxy "";
Acquire::https::CaInfo "/etc/ssl/company.pem";
Acquire::http::Proxy-Auto-Detect "/usr/bin/detect";
DPkg::Post-Invoke:: "rm -f /x";`), "\n")
	want := `Acquire::http::Proxy "http://proxy.example:3142";
Acquire::http::Proxy::mirror.example "DIRECT";
Acquire::https::CaInfo "/etc/ssl/company.pem";`
	if got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestBaseKeyFollowsItsInput(t *testing.T) {
	in := baseInput{Recipe: "1", Suite: "bookworm", Packages: []string{"systemd"}, Sources: "s"}
	same, other := in, in
	other.Packages = []string{"systemd", "rsync"}
	if in.key() != same.key() {
		t.Error("the same input gave two keys")
	}
	if in.key() == other.key() {
		t.Error("another package gave the same key")
	}
	if !strings.HasPrefix(in.key(), "bookworm-") {
		t.Errorf("%s does not name the suite", in.key())
	}
}
