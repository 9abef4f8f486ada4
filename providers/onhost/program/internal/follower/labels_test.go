package follower

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

// The cases cover the combinations of labels in marathon-lb's own tests. The answers follow from its templates
// (config.py). Each case is an app with the virtual hosts HOST and HOST.test, or with those in its labels. PORT is its
// service port. A request is followed by its answer, in which APP is the app's name.
var marathonLB = []struct {
	labels   []string
	http     bool // Marathon checks it over HTTP
	requests []string
	named    string // a label that the status must name
}{
	{requests: []string{"http://HOST/", "200 APP", "http://HOST.test/", "200 APP", "https://HOST/", "200 APP",
		"PORT/header?X-Forwarded-For", "200 APP [127.0.0.1]", "https://HOST/echo", "200 APP /echo [https]"}},
	{labels: []string{"VHOST", ""}, requests: []string{"PORT/header?X-Forwarded-For", "200 APP []"}},
	{labels: []string{"VHOST", ""}, http: true,
		requests: []string{"PORT/header?X-Forwarded-For", "200 APP [127.0.0.1]"}},
	{labels: []string{"VHOST", "", "MODE", "tcp"}, http: true,
		requests: []string{"PORT/header?X-Forwarded-For", "200 APP []"}},
	{labels: []string{"VHOST", "HOST:8080"}, requests: []string{"http://HOST:8080/", "200 APP"}},
	{labels: []string{"PATH", "/some/path"},
		requests: []string{"http://HOST/some/path/x", "200 APP", "http://HOST.test/", "404", "PORT/", "200 APP"}},
	{labels: []string{"REDIRECT_TO_HTTPS", "true"}, requests: []string{"http://HOST/x?y", "301 https://HOST:TLS/x?y",
		"http://HOST.test/", "301 https://HOST.test:TLS/", "https://HOST/", "200 APP", "PORT/", "200 APP"}},
	{labels: []string{"REDIRECT_TO_HTTPS", "true", "PATH", "/some", "USE_HSTS", "true"},
		requests: []string{"http://HOST/some", "301 https://HOST:TLS/some", "http://HOST/", "404",
			"https://HOST.test/some", "200 APP"}},
	{labels: []string{"AUTH", annsLabel}, requests: []string{"http://HOST/", "401", "https://HOST.test/", "401",
		"http://ann:secret@HOST/", "200 APP", "PORT/", "200 APP"}},
	{labels: []string{"AUTH", annsLabel, "PATH", "/some"}, requests: []string{"http://HOST/some", "401",
		"https://ann:secret@HOST.test/some", "200 APP", "http://HOST/", "404"}},
	{labels: []string{"BALANCE", "leastconn"}, requests: []string{"http://HOST/", "200 APP"}},
	{labels: []string{"GROUP", "internal"}, requests: []string{"http://HOST/", "404"}},
	{labels: []string{"HAPROXY_GROUP", "internal", "GROUP", "external"}, requests: []string{"http://HOST/", "200 APP"}},
	{labels: []string{"ENABLED", "false"}, requests: []string{"http://HOST/", "404"}},
	{labels: []string{"VHOST", "HOST", "HTTP_BACKEND_PROXYPASS_PATH", "/test/"},
		requests: []string{"http://HOST/test/echo", "200 APP /echo [http]", "PORT/test/header?Host", "200 APP [HOST]"}},
	{labels: []string{"VHOST", "", "HTTP_BACKEND_PROXYPASS_PATH", "/proxy/path"}, http: true,
		requests: []string{"PORT/proxy/path/echo", "200 APP /echo [http]"}},
	{labels: []string{"VHOST", "HOST", "HTTP_BACKEND_REDIR", "/test"},
		requests: []string{"http://HOST/", "301 /test", "http://HOST/x", "200 APP", "PORT/", "200 APP"}},
	{labels: []string{"BACKEND_NETWORK_ALLOWED_ACL", "127.0.0.0/255.0.0.0"},
		requests: []string{"http://HOST/", "200 APP"}},
	{labels: []string{"BACKEND_NETWORK_ALLOWED_ACL", "10.0.0.0/255.0.0.0"}, requests: []string{"PORT/", "403"}},
	{labels: []string{"HTTP_BACKEND_REVPROXY_PATH", "/shop"},
		requests: []string{"http://HOST/redirect?/a", "302 /shop"}},
	{labels: []string{"VHOST", "HOST", "HTTP_BACKEND_REVPROXY_PATH", `/shop\3`}, requests: []string{
		"PORT/redirect?http://HOST:81/a", "302 /shop/a", "PORT/redirect?http://far/a", "302 http://far/a"}},

	// These differ from marathon-lb.
	{labels: []string{"BALANCE", "hdr(User)"}, named: "HAPROXY_0_BALANCE",
		requests: []string{"http://HOST/", "200 APP"}},
	{labels: []string{"SSL_CERT", "/etc/cert", "BIND_OPTIONS", "verify required"}, named: "HAPROXY_0_BIND_OPTIONS",
		requests: []string{"https://HOST/", "404"}},
	{labels: []string{"BACKEND_NETWORK_ALLOWED_ACL", "office"}, named: "HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL",
		requests: []string{"http://HOST/", "404"}},
	{labels: []string{"VHOST", "HOST,*.HOST"}, named: "HAPROXY_0_VHOST", requests: []string{"http://a.HOST/", "404"}},
}

func TestCasesOfMarathonLB(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.certificate()
	var apps []feed.App
	var fill []*strings.Replacer
	for i, c := range marathonLB {
		name, port := fmt.Sprint("app", i), r.freePort()
		fill = append(fill, strings.NewReplacer("HOST", name, "APP", name,
			"PORT/", fmt.Sprintf("http://127.0.0.1:%d/", port), "TLS", fmt.Sprint(r.settings.HTTPSPort)))
		a := r.labelled(name, name+","+name+".test", c.labels...)
		a.Labels["HAPROXY_0_VHOST"] = fill[i].Replace(a.Labels["HAPROXY_0_VHOST"])
		a.Ports[0].Service, a.Ports[0].HTTP = port, c.http
		apps = append(apps, a)
	}
	r.platforms["old"].set(apps...)
	r.follow()
	r.route()
	for i, c := range marathonLB {
		for pair := range slices.Chunk(c.requests, 2) {
			r.want("GET "+fill[i].Replace(pair[0]), fill[i].Replace(pair[1]))
		}
		at := slices.IndexFunc(r.status().Problems, func(p string) bool {
			return strings.HasPrefix(p, apps[i].Name+" ") && strings.Contains(p, c.named)
		})
		if (at >= 0) != (c.named != "") {
			t.Errorf("%s with %q: the problems are %q", apps[i].Name, c.labels, r.status().Problems)
		}
	}
}

func TestCheckOnAnotherPort(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, admin := appOf("/web", r.task("a"), r.task("b")), r.task("admin")
	a.Endpoints[1].Check = "/"
	a.Endpoints[1].CheckPort = admin.Listener.Addr().(*net.TCPAddr).Port
	r.platforms["old"].set(a)
	r.follow()
	r.route(web(to("old", "/web", 100)))
	r.serves("a", "b")
	admin.sick.Store(true)
	r.serves("a")
}
