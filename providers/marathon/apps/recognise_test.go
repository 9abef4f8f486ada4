package apps

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// An app that is declared as it was recognised isn't deployed again.
func TestRecognised(t *testing.T) {
	for _, a := range accepted(t) {
		f := blockOf(Platform{Handle: handle("1.10.26")}, a.Answered, "marathon.main", map[string]bool{})
		f.Body.SetText("name", a.Answered["id"].(string), "") // the label of declare is another one
		r, ds := declare(t, "1.10.26", f.Body)
		if len(ds) > 0 {
			t.Errorf("%s: %v", a.Sent["id"], ds)
			continue
		}
		if c := r.Spec.Diff(plan.Input{Facts: listed(running(a.Answered))}); c.Action != plan.None || c.Refusal != nil {
			t.Errorf("%s would be deployed again: %+v %s", a.Sent["id"], c.Deltas, c.Problem())
		}
	}
}

// Fields without which a definition means the same are left out.
func TestEssential(t *testing.T) {
	have := object{"id": "/web", "cmd": "sleep 1000", "cpus": 1.0, "mem": 64.0, "disk": 0.0, "instances": 2.0, "backoffFactor": 1.15, "role": "*",
		"upgradeStrategy": object{"minimumHealthCapacity": 1.0, "maximumOverCapacity": 1.0}, "version": "2026-12-21T11:09:31.877Z",
		"healthChecks": []any{object{"protocol": "MESOS_TCP", "portIndex": 0.0, "intervalSeconds": 5.0, "timeoutSeconds": 20.0, "ipProtocol": "IPv4"}}}
	got := essential(Platform{Handle: handle("1.10.26")}, have)
	if names := slices.Sorted(maps.Keys(got)); !slices.Equal(names, []string{"cmd", "healthChecks", "id", "instances", "mem"}) {
		t.Errorf("left are %v", names)
	}
	if names := slices.Sorted(maps.Keys(objects(got["healthChecks"])[0])); !slices.Equal(names, []string{"intervalSeconds", "protocol"}) {
		t.Errorf("left of the health check are %v", names)
	}
}

// An app of another configuration isn't adopted, but named.
func TestForeignAppsAreNamed(t *testing.T) {
	s := providers.NewSurvey(&providers.World{Name: "prod"}, nil)
	if !s.Adoptable("/a", nil) || !s.Adoptable("/b", "prod") || s.Adoptable("/c", "other") || s.Adoptable("/c", "other") {
		t.Error("the wrong apps are adopted")
	}
	if len(s.Foreign) != 1 || !slices.Equal(s.Foreign["other"], []string{"/c"}) {
		t.Errorf("named are %v", s.Foreign)
	}
}

// outline is a body in one line, without the arguments that every app has.
func outline(b providers.Body) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(b.Attrs)) {
		if !slices.Contains([]string{"platform", "instances", "image", "command"}, name) {
			v := b.Attrs[name].Value
			text, _ := ctyjson.Marshal(v, v.Type())
			parts = append(parts, name+"="+strings.ReplaceAll(string(text), `"`, ""))
		}
	}
	for _, x := range b.Blocks {
		if x.Type == "marathon" && outline(x.Body) == "" { // every adopted app has that block
			continue
		}
		parts = append(parts, strings.Join(append([]string{x.Type}, x.Labels...), " ")+"("+outline(x.Body)+")")
	}
	return strings.Join(parts, " ")
}

// Ports, health checks and routes become blocks where these mean the same. Only a route from the labels
// of another proxy makes a difference, in labels.
func TestServingBlocks(t *testing.T) {
	const bridge = `"networks": [{"mode": "container/bridge"}],
		"container": {"type": "DOCKER", "docker": {"image": "nginx"}, `
	const rule = `.rule": "Host(\u0060a.org\u0060)"`
	for _, c := range []struct {
		fields, want string
		relabels     bool
	}{
		{fields: bridge + `"portMappings": [{"name": "http", "containerPort": 80, "servicePort": 10003}]},
			"healthChecks": [{"protocol": "MESOS_HTTP", "path": "/", "portIndex": 0}]`,
			want: "port http(container=80) health(http=/)"},
		{fields: bridge + `"portMappings": [{"containerPort": 53, "protocol": "udp", "hostPort": 53},
			{"containerPort": 81}]}, "healthChecks": [{"protocol": "MESOS_TCP", "portIndex": 1,
			"intervalSeconds": 5, "maxConsecutiveFailures": 0}]`,
			want: "port port0(container=53 host=53 protocol=udp) port port1(container=81) " +
				"health(failures=0 interval=5s port=port1)"},
		{fields: `"healthChecks": [{"protocol": "TCP"}, {"protocol": "COMMAND", "command": {"value": "true"}}]`,
			want: "marathon(healthChecks=[{command:{value:true},protocol:COMMAND},{protocol:TCP}])"},
		{fields: `"portDefinitions": [{"port": 8080, "name": "api"}], "requirePorts": true`,
			want: "port api(host=8080)"},
		{fields: `"portDefinitions": [{"port": 10001, "name": "a", "labels": {"VIP_0": "/a:80"}}],
			"healthChecks": [{"protocol": "TCP"}]`,
			want: "marathon(healthChecks=[{protocol:TCP}] portDefinitions=[{labels:{VIP_0:/a:80},name:a}])"},
		{fields: `"labels": {"HAPROXY_0_VHOST": "a.org,b.org", "HAPROXY_0_PATH": "/cart"}`, relabels: true,
			want: "labels={HAPROXY_0_PATH:/cart,HAPROXY_0_VHOST:a.org,b.org} " +
				"port default(route(aliases=[b.org] host=a.org path=/cart))"},
		{fields: `"portDefinitions": [{"port": 10001}, {"port": 10002}, {"port": 10003}],
			"labels": {"HAPROXY_GROUP": "g",
			"HAPROXY_0_VHOST": "a.org", "HAPROXY_0_AUTH": "r:u:xx", "HAPROXY_2_ENABLED": "False"}`,
			want: "labels={HAPROXY_0_AUTH:r:u:xx,HAPROXY_0_VHOST:a.org,HAPROXY_2_ENABLED:False,HAPROXY_GROUP:g} " +
				"port port0(route(host=a.org listen=10001 listen_without_login=true)) " +
				"port port1(route(listen=10002)) port port2()"},
		{relabels: true, fields: `"labels": {"HAPROXY_GROUP": "g", "HAPROXY_0_VHOST": "a.org", "HAPROXY_0_PORT": "80"}`,
			want: "labels={HAPROXY_0_PORT:80,HAPROXY_0_VHOST:a.org,HAPROXY_GROUP:g} port default(route(host=a.org))"},
		{fields: `"labels": {"traefik.frontend.rule": "Host:a.org", "traefik.tags": "x"}`,
			want: "labels={traefik.frontend.rule:Host:a.org,traefik.tags:x} port default()"},
		{fields: `"portDefinitions": [{"port": 1}, {"port": 2}],
			"labels": {"traefik.frontend.rule": "Host:a.org", "traefik.portIndex": "1"}`, relabels: true,
			want: "labels={traefik.frontend.rule:Host:a.org,traefik.portIndex:1} " +
				"port port0() port port1(route(host=a.org))"},
		{fields: `"labels": {"traefik.http.routers.r` + rule + `}`, relabels: true,
			want: "port default(route(host=a.org))"},
		{fields: `"labels": {"traefik.enable": "true", "traefik.http.routers.web-default` + rule + `,
			"traefik.http.routers.web-default.service": "web-default",
			"traefik.http.services.web-default.loadbalancer.server.port": "index:0"}`,
			want: "port default(route(host=a.org))"},
		{fields: `"labels": {"traefik.http.routers.r` + rule + `, "traefik.http.routers.r.tls": "true"}`,
			want: "labels={traefik.http.routers.r.rule:Host(`a.org`),traefik.http.routers.r.tls:true} port default()"},
	} {
		text := `{"id": "/web", "cmd": "serve", "instances": 1, ` + c.fields + `}`
		var have object
		if err := json.Unmarshal([]byte(text), &have); err != nil {
			t.Fatal(err)
		}
		p := Platform{Handle: handle("1.10.26")}
		have = normal(have, p.Version)
		f := blockOf(p, have, "marathon.main", map[string]bool{})
		if got := outline(f.Body); got != c.want {
			t.Errorf("%s\nis   %s\nwant %s", c.fields, got, c.want)
		}
		if !slices.ContainsFunc(f.Body.Blocks, func(b providers.NestedBlock) bool { return b.Type == "marathon" }) {
			t.Errorf("%s: without a marathon block, a move loses the defaults of Marathon", c.fields)
		}
		r, ds := declare(t, "1.10.26", f.Body)
		if ds.HasErrors() {
			t.Errorf("%s: %v", c.fields, ds)
			continue
		}
		for _, d := range r.Spec.Diff(plan.Input{Facts: listed(running(have))}).Deltas {
			if !c.relabels || !strings.HasPrefix(d.Field, "labels") {
				t.Errorf("%s differs: %+v", c.fields, d)
			}
		}
	}
}

func TestInternalAppGetsNoRouterForTraefik(t *testing.T) {
	for given, want := range map[string]string{
		`"HAPROXY_GROUP": "internal"`:                           "",
		`"HAPROXY_GROUP": "external", "HAPROXY_0_GROUP": "lan"`: "",
		`"HAPROXY_GROUP": "internal,external"`:                  "true",
		`"HAPROXY_GROUP": "internal", "traefik.enable": "true"`: "true",
	} {
		var have object
		text := `{"id": "/web", "cmd": "serve", "instances": 1, "labels": {"HAPROXY_0_VHOST": "a.org", ` + given + `}}`
		if err := json.Unmarshal([]byte(text), &have); err != nil {
			t.Fatal(err)
		}
		p := Platform{Handle: handle("1.10.26")}
		have = normal(have, p.Version)
		r, ds := declare(t, "1.10.26", blockOf(p, have, "marathon.main", map[string]bool{}).Body)
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		deployed, _ := app.DeployedBy(r.Spec)
		if got := deployed.Labels["traefik.enable"]; got != want {
			t.Errorf("with %s, traefik.enable is %q", given, got)
		}
	}
}
