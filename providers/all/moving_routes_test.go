package all_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/report"
)

const externalProxy = `
proxy "edge" {
  on        = host.m1
  platforms = [marathon.main, swarm.main, kubernetes.main]
  groups    = ["external"]
}
`

func TestReportNamesTheRoutesThatAPlanRefuses(t *testing.T) {
	const (
		shop     = `"HAPROXY_0_VHOST": "shop.example.com"`
		port     = `"HAPROXY_0_PORT": "7400"`
		weighted = "port \"default\" {\nroute {\nhost = \"shop.example.com\"\nweight = 1\n}\n}"
	)
	for name, c := range map[string]struct {
		labels     []string // of each app
		more, want string
	}{
		"port of the proxy": {[]string{`"HAPROXY_0_PORT": "80"`}, "", "uses the port 80 itself"},
		"one host":          {[]string{shop, shop, shop}, "", "serve shop.example.com/"},
		"one port":          {[]string{port, port}, "", "serve :7400"},
		"two paths":         {[]string{shop, shop + `, "HAPROXY_0_PATH": "/till"`}, "", ""},
		"two groups":        {[]string{shop, shop + `, "HAPROXY_0_GROUP": "staff"`}, "", ""},
		"weights":           {[]string{shop, shop}, weighted, ""},
	} {
		t.Run(name, func(t *testing.T) {
			blocks := externalProxy
			for i, labels := range c.labels {
				def := `{"cmd": "serve", "labels": {"HAPROXY_GROUP": "external", ` + labels + `}}`
				blocks += strings.Replace(appOn("marathon", def, c.more), `"a"`, fmt.Sprintf(`"a%d"`, i), 1)
			}
			moved := func(apps int) string { return strings.Replace(blocks, "= marathon.", "= swarm.", apps) }
			_, ds := evaluate(t, moved(len(c.labels)))
			if ds.HasErrors() != (c.want != "") {
				t.Fatalf("the plan says %v", ds)
			}
			for apps := range min(2, len(c.labels)) {
				rs := mustEvaluate(t, moved(apps))
				judged, err := report.CheckMove(rs, app.Target{To: "swarm", BaseImage: "base:1"}, nil)
				if err != nil {
					t.Fatal(err)
				}
				for _, o := range judged.Outlooks {
					refused := ds.HasErrors() && !o.There
					if (o.Fit == app.Impossible) != refused || refused && !says(o, c.want) {
						t.Errorf("after %d moves, %s has the findings %v", apps, o.Addr, o.Findings)
					}
				}
			}
		})
	}
}

func TestIngressTakesNoAddressOfAProxy(t *testing.T) {
	const def = `{"cmd": "serve", "labels": {"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "shop.example.com"}}`
	for _, ingress := range []bool{true, false} {
		there := appOn("kubernetes", def, fmt.Sprintf("kubernetes { ingress = %t }", ingress))
		rs := mustEvaluate(t, externalProxy+appOn("marathon", def, "")+strings.Replace(there, `"a"`, `"b"`, 1))
		judged, err := report.CheckMove(rs, app.Target{To: "kubernetes.main"}, nil)
		if err != nil || says(judged.Outlooks[0], "serve shop.example.com/") == ingress {
			t.Errorf("ingress = %t: %v, %v", ingress, judged.Outlooks, err)
		}
	}
}
