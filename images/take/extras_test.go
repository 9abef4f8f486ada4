package take

import "testing"

func TestHashedAuthorities(t *testing.T) {
	const certs = "/etc/ssl/certs/"
	from := python.plus(memory{
		"/usr/lib/ssl/certs": "-> /etc/ssl/certs", certs + "ca-certificates.crt": "first\nsecond\n",
		certs + "0123abcd.0": "-> a.pem", certs + "a.pem": "-> /usr/share/a.crt", "/usr/share/a.crt": "first\n",
		certs + "4567abcd.0": "-> snakeoil.pem", certs + "snakeoil.pem": "self-signed\n",
		certs + "89abcdef.0": "-> gone.pem", certs + "server.key": "key",
	})
	r := Request{Programs: list("python3"), With: list("certificates")}
	got, _ := made(t, from, mustSelect(t, r, stage(from), Target{}))
	wantFiles(t, got, pythonFiles+" /usr/lib/ssl/cert.pem /usr/lib/ssl/certs /usr/share/a.crt "+
		certs+"ca-certificates.crt "+certs+"0123abcd.0 "+certs+"a.pem")

	own := Target{Files: memory{certs + "ca-certificates.crt": "second\n"}}
	if got, _ := made(t, from, mustSelect(t, r, stage(from), own)); got[certs+"0123abcd.0"] != "" {
		t.Error("the image gets an authority that its own bundle doesn't have")
	}
}
