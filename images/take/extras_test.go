package take

import "testing"

func TestHashedAuthorities(t *testing.T) {
	const certs = "/etc/ssl/certs/"
	from := python.plus(memory{
		"/usr/lib/ssl/certs": "-> /etc/ssl/certs", certs + "ca-certificates.crt": "first\nsecond\n",
		certs + "0123abcd.0": "-> a.pem", certs + "a.pem": "-> /usr/share/a.crt", "/usr/share/a.crt": "first\n",
		certs + "4567abcd.0": "-> snakeoil.pem", certs + "snakeoil.pem": "self-signed\n",
		certs + "1111abcd.0": "-> /usr/share/ca-certificates/b.crt", "/usr/share/ca-certificates/b.crt": "second\n",
		certs + "89abcdef.0": "-> gone.pem", certs + "server.key": "key",
	})
	r := Request{Programs: list("python3"), With: list("certificates")}
	got, _ := made(t, from, mustSelect(t, r, stage(from), Target{}))
	wantFiles(t, got, pythonFiles+" /usr/lib/ssl/cert.pem /usr/lib/ssl/certs /usr/share/a.crt "+
		certs+"ca-certificates.crt "+certs+"0123abcd.0 "+certs+"a.pem "+
		certs+"1111abcd.0 /usr/share/ca-certificates/b.crt")

	own := Target{Files: memory{certs + "ca-certificates.crt": "first\n"}}
	if got, _ := made(t, from, mustSelect(t, r, stage(from), own)); got[certs+"1111abcd.0"] != "" {
		t.Error("the image gets an authority that its own bundle doesn't have")
	}
}

func TestZonesOfOwnPrefix(t *testing.T) {
	from := memory{"/opt/env/bin/app": so{}.file(), "/usr/share/zoneinfo/CET": "zone",
		"/opt/env/share/zoneinfo/CET": "zone", "/opt/env/share/zoneinfo/right/CET": "zone",
		"/opt/other/share/zoneinfo/CET": "zone"}
	r := Request{Programs: list("/opt/env/bin/app"), With: list("timezones")}
	got, _ := made(t, from, mustSelect(t, r, stage(from), Target{}))
	wantFiles(t, got, "/opt/env/bin/app /usr/share/zoneinfo/CET /opt/env/share/zoneinfo/CET")
}

func TestWarnsOfLocalTime(t *testing.T) {
	for _, c := range []struct {
		rule, paths, exclude string
		warnings             int
	}{
		{rule: "JST-9", warnings: 1},
		{rule: "UTC0"},
		{rule: "JST-9", paths: "/etc/localtime"},
		{rule: "JST-9", exclude: "/etc/localtime"},
	} {
		from := memory{"/etc/localtime": "-> /usr/share/zoneinfo/A", "/usr/share/zoneinfo/A": "TZif\n" + c.rule + "\n"}
		r := Request{With: list("timezones"), Paths: list(c.paths), Exclude: list(c.exclude)}
		if got := mustSelect(t, r, stage(from), Target{}).Warnings; len(got) != c.warnings {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
