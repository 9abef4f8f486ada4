package minimal

import (
	"archive/tar"
	"fmt"
	"path"
	"slices"
	"strings"
)

// need is data that programs look for at places of their own choice.
type need struct {
	rule string
	// markers are texts in programs that look for it themselves: Go's and Rust's
	// packages carry the list of places.
	markers []string
	// libraries are those that programs use for it.
	libraries []string
	paths     []string // one of them is enough
	env       []string // variables that name another place
	why, do   string
}

// needs are looked for in what the entrypoint starts.
var needs = []need{
	{
		rule:      "ca-certificates",
		markers:   []string{"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"},
		libraries: []string{"libssl.so.*", "libgnutls.so.*", "libmbedtls.so.*", "libwolfssl.so.*", "libcurl*.so.*"},
		paths:     Bundles,
		env:       []string{"SSL_CERT_FILE", "SSL_CERT_DIR"},
		why:       "The image has no CA certificates, so all TLS connections of the app fail as untrusted.",
		do:        "Add a take step with = [\"certificates\"], from a stage with the package ca-certificates. Apps that don't open TLS connections don't need it.",
	},
	{
		rule:    "time-zones",
		markers: []string{"/usr/share/zoneinfo"},
		paths:   []string{"/usr/share/zoneinfo", "/usr/share/lib/zoneinfo", "/usr/lib/locale/TZ"},
		env:     []string{"ZONEINFO", "TZDIR"},
		why:     "The image has no time zones: programs that look one up by name get an error or UTC.",
		do:      "Add a take step with = [\"timezones\"], from a stage with the package tzdata (or, in Go, import time/tzdata). Apps that use only UTC don't need it.",
	},
}

// links are places where a package's files are links to files of another one, and
// which a copy of the package's own directory leaves pointing nowhere.
var links = []struct{ glob, why, do string }{
	{"/usr/lib/jvm/*/lib/security/cacerts", "Java has no CA certificates, so all its TLS connections fail.", "Copy /etc/ssl/certs/java too, which the package ca-certificates-java creates."},
	{"/usr/lib/jvm/*/conf/*", "Java's settings are links into /etc. Without them, it fails at its start or at the first use of TLS.", "Copy the directory /etc/java-*-openjdk too."},
	{"/usr/lib/jvm/*/lib/*.so", "A part of Java is a broken link.", "Copy what it points to, too."},
	{"/usr/lib/jvm/*/lib/security/*", "A part of Java is a broken link.", "Copy what it points to, too."},
}

// data reports what the programs that were reached look for and do not find.
func (c *chain) data() []Finding {
	var out []Finding
	for i, n := range needs {
		if slices.ContainsFunc(n.env, func(k string) bool { return c.t.env(k) != "" }) || slices.ContainsFunc(n.paths, c.t.exists) {
			continue
		}
		severity, who := Severity(""), ""
		for _, o := range c.objects() {
			uses := slices.ContainsFunc(o.object.Needed, func(l string) bool { return fits(l, n.libraries) })
			switch reached := c.reached[o.node]; {
			case reached && uses && severity != Warning:
				severity, who = Warning, o.path
			// Libraries don't count here, because the C library contains the places of everything.
			case (reached && o.object.Soname == "" && o.object.Mentions[i] || uses) && severity == "":
				severity, who = Note, o.path
			}
		}
		if severity != "" {
			out = append(out, Finding{Rule: n.rule, Kind: Missing, Severity: severity, Path: n.paths[0], Why: fmt.Sprintf("%s %s looks for it.", n.why, who), Do: n.do})
		}
	}
	return append(out, c.t.zone()...)
}

// zone looks for the time zone that the environment asks for.
func (t *tree) zone() []Finding {
	tz := strings.TrimPrefix(t.env("TZ"), ":")
	if !strings.Contains(tz, "/") { // UTC, or a rule in POSIX form, which needs no file
		return nil
	}
	file := tz
	if !path.IsAbs(tz) {
		file = path.Join("/usr/share/zoneinfo", tz)
	}
	if t.exists(file) || t.env("ZONEINFO") != "" || t.env("TZDIR") != "" {
		return nil
	}
	return []Finding{{Rule: "time-zones", Kind: Missing, Severity: Warning, Path: file,
		Why: fmt.Sprintf("The environment sets TZ=%s, but the image lacks this zone. The app silently uses UTC, "+
			"unless it has its own zones, as Java does.", tz),
		Do: "Add a take step with = [\"timezones\"], from a stage with the package tzdata, or set TZ=UTC."}}
}

// dangling reports links that lead nowhere: one by one where that is known to
// break programs, all others together.
func (t *tree) dangling() []Finding {
	var out []Finding
	others := groups{}
	t.root.walk(func(p string, n *node) {
		if n.typ != tar.TypeSymlink || t.exists(p) {
			return
		}
		for _, l := range links {
			if ok, err := path.Match(l.glob, p); ok && err == nil {
				out = append(out, Finding{Rule: "dangling-link", Kind: Missing, Severity: Warning, Path: p, Layer: n.layer, Files: 1, Why: fmt.Sprintf("It is a link to %s, which doesn't exist. %s", n.link, l.why), Do: l.do})
				return
			}
		}
		target := n.link
		if !path.IsAbs(target) {
			target = path.Join(path.Dir(p), target)
		}
		// The runtime mounts some of these targets when the container runs. Links to documentation
		// are dead in every small image.
		for _, dir := range []string{"/proc", "/sys", "/dev", "/run", "/usr/share/man", "/usr/share/doc", "/usr/share/info"} {
			if strings.HasPrefix(target, dir+"/") {
				return
			}
		}
		if !t.ignores("dangling-link", p) {
			others.add(n.layer, p, 0)
		}
	})
	for _, g := range others.sorted() {
		f := t.finding("dangling-link", Missing, Note, g, "Links lead to files that are not there.", "Copy their targets, or remove the links. Some packages contain broken links on purpose.")
		out = append(out, f)
	}
	return out
}

func (t *tree) exists(p string) bool {
	n, _ := t.lookup(p, true)
	return n != nil
}

func (t *tree) env(key string) string {
	value := ""
	for _, e := range t.config.Config.Env {
		if k, v, _ := strings.Cut(e, "="); k == key {
			value = v
		}
	}
	return value
}
