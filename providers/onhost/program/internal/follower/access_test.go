package follower

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

const annsLabel = "staff:ann:" + annsHash

var asAnn = []string{"Authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte("ann:secret"))}

// labelled returns an app of the group external. labels are pairs; short names get the prefix of the first port.
func (r *rig) labelled(name, host string, labels ...string) feed.App {
	a := appOf(name, r.task(name))
	a.Labels = map[string]string{"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": host}
	for pair := range slices.Chunk(labels, 2) {
		if table.IsLabel(pair[0]) {
			a.Labels[pair[0]] = pair[1]
		} else {
			a.Labels["HAPROXY_0_"+pair[0]] = pair[1]
		}
	}
	return a
}

func blockFor(a feed.App) table.Route {
	return table.Route{Hosts: []string{a.Labels["HAPROXY_0_VHOST"]}, Paths: strings.Fields(a.Labels["HAPROXY_0_PATH"]),
		Backends: []table.Backend{to("old", a.Name, 100)}}
}

// The answers are the same with labels alone, with route blocks beside them, and on a platform that shows no labels.
func TestLabelsLimitRoutes(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"labels", "blocks", "moved"} {
		t.Run(mode, func(t *testing.T) {
			r := newRig(t)
			apps := []feed.App{
				r.labelled("site", "site", "AUTH", annsLabel),
				r.labelled("site-api", "site", "PATH", "/api", "HTTP_BACKEND_PROXYPASS_PATH", "/api"),
				r.labelled("bank", "bank", "REDIRECT_TO_HTTPS", "true"),
				r.labelled("bank-api", "bank", "PATH", "/api", "AUTH", annsLabel),
				r.labelled("shop", "shop", "STICKY", "true", "USE_HSTS", "true", "BALANCE", "hdr(host)"),
				r.labelled("shop-admin", "shop", "PATH", "/admin", "AUTH", annsLabel, "BACKEND_HEAD", "x"),
				r.labelled("shop-internal", "shop", "PATH", "/internal", "BACKEND_HTTP_OPTIONS", "x"),
				r.labelled("shop-open", "shop", "PATH", "/internal/open"),
				r.labelled("verify-rival", "verify", "PATH", "/rival"),
				r.labelled("office", "office", "BACKEND_NETWORK_ALLOWED_ACL", "192.0.2.0/24"),
				r.labelled("internal", "internal", "HAPROXY_GROUP", "internal, external"),
				r.labelled("off", "off", "ENABLED", "False"),
				r.labelled("novel", "novel", "NEVER_HEARD_OF", "1"),
				r.labelled("verify", "verify", "SSL_CERT", "/a.pem verify required"),
				r.labelled("check", "check", "BACKEND_HTTP_HEALTHCHECK_OPTIONS", "option httpchk\nhttp-request deny"),
				r.labelled("wiki", "wiki", "traefik.frontend.auth.basic", "ann:"+annsHash),
				r.labelled("apache", "apache", "AUTH", "staff:ann:$apr1$a$b"),
				r.labelled("apache-api", "apache", "PATH", "/api"),
			}
			service := r.freePort()
			apps[0].Ports[0].Service = service
			var blocks []table.Route
			for i, a := range apps {
				if mode != "labels" {
					blocks = append(blocks, blockFor(a))
				}
				if mode == "moved" {
					blocks[i].Backends[0].Labels = table.Limiting(a.Labels, 0)
					blocks[i].Listen = a.Ports[0].Service
					blocks[i].OpenPort = true
					apps[i].Labels = nil
				}
			}
			r.platforms["old"].set(apps...)
			r.follow()
			r.route(blocks...)

			r.want("GET http://site/", "401")
			r.want("GET http://site/", "200 site", asAnn...)
			r.want("GET http://site/api/echo", "401")
			r.want("GET http://site/api/echo", "200 site-api /echo [http]", asAnn...)
			r.want(fmt.Sprintf("GET http://127.0.0.1:%d/", service), "200 site")
			r.want("GET http://bank/api", fmt.Sprintf("301 https://bank:%d/api", r.settings.HTTPSPort))
			r.want("GET http://shop/admin", "404", asAnn...)
			r.want("GET http://shop/internal/x", "404")
			r.want("GET http://shop//internal", "400")
			r.want("GET http://shop/internal/open", "200 shop-open")
			r.want("GET http://verify/rival", "200 verify-rival")
			r.want("GET http://office/", "403")
			for _, host := range []string{"internal", "off", "novel", "verify", "check", "wiki", "apache"} {
				r.want("GET http://"+host+"/api", "404")
			}
			_, header := r.ask("GET http://shop/")
			if header.Get("Set-Cookie") == "" || header.Get("Strict-Transport-Security") == "" {
				t.Errorf("the shop answers with %v", header)
			}
			status, _ := os.ReadFile(r.root + table.StatusPath)
			if text := string(status); !strings.Contains(text, "NEVER_HEARD_OF") || strings.Contains(text, annsHash) {
				t.Errorf("the status is %s", text)
			}
		})
	}
}

func TestBlocksCantWidenLabels(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.settings.Strict = true
	r.settings.IgnoreLabels = []string{"HAPROXY_*_BACKEND_HEAD"}
	r.put(table.SettingsFile, r.settings)
	path := r.labelled("path", "path", "ENABLED", "true", "PATH", "/public", "BACKEND_HEAD", "x")
	network := r.labelled("network", "network", "ENABLED", "true", "BACKEND_NETWORK_ALLOWED_ACL", "192.0.2.0/24")
	port := r.labelled("port", "port", "ENABLED", "true", "AUTH", annsLabel)
	silent := r.labelled("silent", "silent")
	blocks := []table.Route{blockFor(path), blockFor(network), blockFor(port), blockFor(silent)}
	blocks[0].Paths = nil
	blocks[1].Allow = []string{"0.0.0.0/0"}
	blocks[2].Listen = r.freePort()
	r.platforms["old"].set(path, network, port, silent)
	r.follow()
	r.route(blocks...)
	r.want("GET http://path/public", "200 path")
	r.want("GET http://path/private", "404")
	r.want("GET http://network/", "403")
	r.want(fmt.Sprintf("GET http://127.0.0.1:%d/", blocks[2].Listen), "401")
	r.want("GET http://silent/", "404")
}

// An earlier follower reads the table as a plain list.
func TestEarlierFollowersAdmitNobody(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	limited := web(to("old", "/web", 100))
	limited.Backends[0].Labels = map[string]string{"HAPROXY_0_AUTH": annsLabel}
	var read []table.Route
	r.must(json.Unmarshal(table.Table{limited}.Text(), &read))
	r.platforms["old"].set(appOf("/web", r.task("web")))
	r.follow()
	r.route(read...)
	r.want("GET http://web/", "403")
}

func TestParametersAndBackslashesInProtectedPaths(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.platforms["old"].set(r.labelled("shop", "shop"),
		r.labelled("staff", "shop", "PATH", "/staff/room", "AUTH", annsLabel))
	r.follow()
	r.route()
	r.want("GET http://shop/staff/room;id=1", "401")
	for _, path := range []string{"//staff/room", "/%73taff/room", "/staff;a=b/room", "/;a/staff/room",
		"/x/..;/staff/room", "/staff;a%2Fb/room", "/staff%3Ba/room", "/staff%5Croom", "/%5Cstaff/room",
		"/x%5C..%5Cstaff/room", "/staff;a%5Croom"} {
		if got, _ := r.ask("GET http://shop" + path); got != "400" {
			t.Errorf("%s: %s", path, got)
		}
	}
	for _, path := range []string{"/cart;id=1/items", "/staff;a/list", "/a%5Cb"} {
		if got, _ := r.ask("GET http://shop" + path); !strings.HasPrefix(got, "200 shop") {
			t.Errorf("%s: %s", path, got)
		}
	}
}
