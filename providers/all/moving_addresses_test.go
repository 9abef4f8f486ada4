package all_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/report"
	"github.com/clusterform/clusterform/steps"
)

func says(o report.Outlook, text string) bool { return strings.Contains(fmt.Sprint(o.Findings), text) }

func TestNameWithoutItsDomain(t *testing.T) {
	for address, want := range map[string]bool{
		"stock.marathon": true, "--db=stock.marathon:7400": true, "http://stock.marathon/items": true,
		"_stock._tcp.marathon": true, "other.marathon:1,stock.marathon:1": true,
		"stock.marathon.mesos": false, "stock.marathon.example.com": false, "/etc/stock.marathon": false,
		"-Dstock.marathon=1": false,
	} {
		got := outlooks(t, map[string]string{"stock": `{"cmd": "serve"}`, "till": `{"cmd": "ask ` + address + `"}`})
		for _, o := range got {
			if says(o, "needs a search domain") != want {
				t.Errorf("%s: %s has the findings %v", address, o.Addr, o.Findings)
			}
		}
		if want && got["till"].Wave != 2 {
			t.Errorf("%s: the caller is in wave %d", address, got["till"].Wave)
		}
	}
}

func TestPortOfATaskOnItsAgent(t *testing.T) {
	for address, want := range map[string]bool{
		"10.0.0.21:31207": true, "a1.example.com:32000": true, "0.0.0.0:31207 a1:31208": true,
		"0.0.0.0:31207": false, "stock.marathon.mesos:31207": false, "a1:3120": false, "a1:32001": false,
	} {
		o := outlooks(t, map[string]string{"till": `{"cmd": "ask ` + address + `"}`})["till"]
		if says(o, "a task on an agent") != want {
			t.Errorf("%s has the findings %v", address, o.Findings)
		}
	}
}

func TestVariablesOfRegistrator(t *testing.T) {
	for name, want := range map[string]bool{
		"SERVICE_80_NAME": true, "SERVICE_PORT1_NAME": true, "SERVICE_TAGS": true, "SERVICE_80_CHECK_HTTP": true,
		"SERVICE_NAME": false, "SERVICE_PORT": false, "SERVICE_PORT_NAME": false,
	} {
		o := outlooks(t, map[string]string{"till": `{"cmd": "serve", "env": {"` + name + `": "till"}}`})["till"]
		if says(o, "registered in Consul") != want {
			t.Errorf("%s has the findings %v", name, o.Findings)
		}
	}
}

func TestDefaultRuleOfTraefik(t *testing.T) {
	for labels, want := range map[string]bool{
		`"traefik.enable": "true"`: true, `"traefik.portIndex": "0"`: true,
		`"traefik.enable": "false"`: false, `"traefik.frontend.rule": "Host:till.example.com"`: false,
	} {
		o := outlooks(t, map[string]string{"till": `{"cmd": "serve", "labels": {` + labels + `}}`})["till"]
		if says(o, "Without a rule") != want {
			t.Errorf("%s has the findings %v", labels, o.Findings)
		}
	}
}

func TestRegistratorInParameters(t *testing.T) {
	const def = `{"container": {"docker": {"image": "a", "parameters": [{"key": %q, "value": "SERVICE_80_NAME=a"}]}}}`
	for _, key := range []string{"env", "label"} {
		o := outlooks(t, map[string]string{"till": fmt.Sprintf(def, key)})["till"]
		if !says(o, "registered in Consul") {
			t.Errorf("%s has the findings %v", key, o.Findings)
		}
	}
}

func TestNameInAnotherDomain(t *testing.T) {
	for address, want := range map[string]bool{"stock.marathon.dc1.example:80": true, "stock.marathon.mesos": false} {
		defs := map[string]string{"stock": `{"cmd": "serve"}`, "till": `{"cmd": "ask ` + address + `"}`}
		o := outlooks(t, defs)["till"]
		if says(o, "with its own domain") != want || o.Wave != 2 {
			t.Errorf("%s is in wave %d, with the findings %v", address, o.Wave, o.Findings)
		}
	}
}

func TestServiceNameAloneMayBeForRegistrator(t *testing.T) {
	o := outlooks(t, map[string]string{"till": `{"cmd": "serve", "env": {"SERVICE_NAME": "till"}}`})["till"]
	if o.Fit != app.Differs || !says(o, "If Registrator runs") {
		t.Error(o.Findings)
	}
}

func TestSettingThatNamesMarathonsAddress(t *testing.T) {
	for fields, want := range map[string]bool{
		`"cmd": "watch --marathon http://m1:8080"`:                 true,
		`"args": ["watch", "-marathonUrl=https://m1"]`:             true,
		`"cmd": "watch", "env": {"WATCH_MARATHON_URL": "m1:8080"}`: true,
		`"cmd": "watch --marathon-lb http://p1"`:                   false,
		`"cmd": "watch", "env": {"MARATHON_LB_URL": "http://p1"}`:  false,
	} {
		o := outlooks(t, map[string]string{"till": "{" + fields + "}"})["till"]
		if says(o, "calls Marathon's API") != want {
			t.Errorf("%s has the findings %v", fields, o.Findings)
		}
	}
}

func TestOtherProgramsLoseAppsThatLeaveMesos(t *testing.T) {
	for from, want := range map[string]bool{"marathon": true, "swarm": false} {
		judged, err := report.CheckMove(mustEvaluate(t, appOn(from, `{"cmd": "serve"}`, "")),
			app.Target{To: "kubernetes"}, nil)
		if err != nil || strings.Contains(fmt.Sprint(judged.Usual), "your own load balancers") != want {
			t.Errorf("from %s: %v, %v", from, judged.Usual, err)
		}
	}
}

func TestToolsOfMesosNeedWork(t *testing.T) {
	for fields, want := range map[string]bool{
		`"container": {"docker": {"image": "hub:5000/ops/marathon-lb:3"}}`: true,
		`"container": {"docker": {"image": "mesos_exporter"}}`:             true,
		`"cmd": "exec sudo /usr/bin/mesos-dns"`:                            true,
		`"cmd": "bin/mesos-dns-v1.2 -v 1"`:                                 true,
		`"container": {"docker": {"image": "marathon-lb:5000/till"}}`:      false,
		`"container": {"docker": {"image": "marathon-lb-demo"}}`:           false,
		`"cmd": "curl http://marathon-lb"`:                                 false,
	} {
		o := outlooks(t, map[string]string{"till": `{"instances": 1, ` + fields + "}"})["till"]
		if says(o, "a tool for Mesos") != want || want && o.Fit != app.Impossible {
			t.Errorf("%s has the findings %v", fields, o.Findings)
		}
	}
}

func TestAddressOfDockersBridge(t *testing.T) {
	for address, want := range map[string]bool{"172.17.0.1:8125": true, "172.17.42.1": true, "172.17.0.15": false} {
		o := outlooks(t, map[string]string{"till": `{"cmd": "serve", "env": {"STATS": "` + address + `"}}`})["till"]
		if says(o, "Docker's bridge") != want {
			t.Errorf("%s has the findings %v", address, o.Findings)
		}
	}
}

func TestFrameworksWithoutAnAddressOfMesos(t *testing.T) {
	for fields, want := range map[string]bool{
		`"cmd": "run", "env": {"FRAMEWORK_NAME": "logs"}`:              true,
		`"container": {"docker": {"image": "mesos/logs-scheduler:1"}}`: true,
		`"cmd": "spark-submit sums.py"`:                                true,
		`"container": {"docker": {"image": "shop/mail-scheduler"}}`:    false,
	} {
		o := outlooks(t, map[string]string{"till": "{" + fields + "}"})["till"]
		if says(o, "without Mesos") != want {
			t.Errorf("%s has the findings %v", fields, o.Findings)
		}
	}
}

func TestWhatAContainerGetsFromItsAgent(t *testing.T) {
	for fields, want := range map[string]app.Fit{
		`"docker": {"image": "a", "parameters": [{"key": "cpu-shares", "value": "64"}]}`: app.Differs,
		`"docker": {"image": "a"},
			"volumes": [{"hostPath": "/opt/mesosphere", "containerPath": "/a", "mode": "RO"}]`: app.Impossible,
	} {
		o := outlooks(t, map[string]string{"till": `{"instances": 1, "container": {` + fields + "}}"})["till"]
		if o.Fit != want {
			t.Errorf("%s has the findings %v", fields, o.Findings)
		}
	}
}

func TestMountsOfTheAgentsOwnFiles(t *testing.T) {
	for path, want := range map[string]bool{
		"/etc/mesos": true, "/etc/mesos-slave/attributes": true, "/var/lib/mesos/": true, "/run/dcos/pki": true,
		"/data/mesos/slaves": true, "/usr/lib/libmesos-1.11.so": true,
		"/var/lib/mesos/uploads": false, "/etc/mesoscale": false, "/mnt/mesos/sandbox": false,
	} {
		o := outlooks(t, map[string]string{"till": `{"container": {"docker": {"image": "a"},
			"volumes": [{"hostPath": "` + path + `", "containerPath": "/a", "mode": "RO"}]}}`})["till"]
		if says(o, "files of Mesos") != want {
			t.Errorf("%s has the findings %v", path, o.Findings)
		}
	}
}

func TestDatabasesInNamesOfImages(t *testing.T) {
	for image, want := range map[string]bool{
		"shop/ec2-mongodb-set:1": true, "shop/beer-database": true, "redis:3": true, "shop/mysql57": true,
		"shop/redis_exporter:1": false, "mongo-express": false, "mysql/shell": false, "shop/mongoose": false,
	} {
		o := outlooks(t, map[string]string{"till": `{"container": {"docker": {"image": "` + image + `"}}}`})["till"]
		if says(o, "like a database") != want {
			t.Errorf("%s has the findings %v", image, o.Findings)
		}
	}
}

func TestCommandsThatLoseTheirSignal(t *testing.T) {
	const image = `, "container": {"type": "%s", "docker": {"image": "a"}}`
	for def, want := range map[string]bool{
		`"cmd": "cd shop && ./serve"`: true, `"cmd": "cd shop && exec ./serve"`: false, `"args": ["./serve"]`: false,
		`"cmd": "serve"` + fmt.Sprintf(image, "MESOS"): true, `"cmd": "serve"` + fmt.Sprintf(image, "DOCKER"): false,
	} {
		if o := outlooks(t, map[string]string{"till": "{" + def + "}"})["till"]; says(o, "SIGTERM") != want {
			t.Errorf("%s has the findings %v", def, o.Findings)
		}
	}
}

func TestSearchDomainOfVIPs(t *testing.T) {
	const def = `{"container": {"docker": {"image": "a", "parameters": [{"key": "dns-search", "value": %q}]}}}`
	for domain, want := range map[string]bool{"marathon.l4lb.thisdcos.directory": true, "marathon.mesos": false} {
		o := outlooks(t, map[string]string{"till": fmt.Sprintf(def, domain)})["till"]
		if says(o, "only to its whole name") != want {
			t.Errorf("%s has the findings %v", domain, o.Findings)
		}
	}
}

func TestFetchKeepsTheCommandOfTheImage(t *testing.T) {
	const def = `{"container": {"docker": {"image": "a"}}, "fetch": [{"uri": "http://a/b"}]%s}`
	for fields, drops := range map[string]bool{"": true, `, "args": ["-v"]`: false, `, "cmd": "exec serve"`: false} {
		o := outlooks(t, map[string]string{"till": fmt.Sprintf(def, fields)})["till"]
		if says(o, "drops its CMD") != drops {
			t.Errorf("with %q, the findings are %v", fields, o.Findings)
		}
	}
}

func TestAdvertisedHostMayBecomeAName(t *testing.T) {
	const def = `{"cmd": "exec serve $HOST", "requirePorts": true, "portDefinitions": [{"port": 9092}]}`
	if o := outlooks(t, map[string]string{"till": def})["till"]; !says(o, "resolve the names of the new nodes") {
		t.Errorf("the findings are %v", o.Findings)
	}
}

func TestVariableThatAParameterAlsoSets(t *testing.T) {
	const def = `{"container": {"docker": {"image": "a", "parameters": [{"key": "env", "value": "MODE=a"}]}}}`
	for blocks, want := range map[string]bool{`env = { MODE = "b" }`: true, `env = { MODE = "a" }`: false, "": false} {
		judged, err := report.CheckMove(mustEvaluate(t, appOn("marathon", def, blocks)),
			app.Target{To: "swarm.main"}, nil)
		if err != nil || strings.Contains(fmt.Sprint(judged), "It sets MODE") != want {
			t.Errorf("%s: %v, %v", blocks, judged, err)
		}
	}
}

func TestPortBlocksInPlaceOfThoseOfTheDefinition(t *testing.T) {
	const def = `{"container": {"docker": {"image": "a", "network": "BRIDGE", "portMappings": [
		{"containerPort": 80, "labels": {"VIP_0": "/till:80"}}, {"containerPort": 81}]}}}`
	const first = "port \"a\" {\ncontainer = 80\nvips = [\"till:80\"]\n}\n"
	const second = "port \"b\" { container = 81 }\n"
	for blocks, want := range map[string]string{
		"port \"a\" { container = 80 }\n" + second: "vips",
		first:          "a block",
		first + second: "",
	} {
		blocks += `image = "a"`
		judged, err := report.CheckMove(mustEvaluate(t, appOn("marathon", def, blocks)),
			app.Target{To: "swarm.main"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if o := judged.Outlooks[0]; says(o, "definition, and lack "+want) != (want != "") {
			t.Errorf("%s has the findings %v", blocks, o.Findings)
		}
	}
}

func TestChecksThatAreEscapedForAnOldMesos(t *testing.T) {
	for command, want := range map[string]bool{
		`bash -c \"test -e up\"`: true, `test \$(cat up) = 1`: true, `grep "\"up\"" state`: false, `grep '\$' a`: false,
	} {
		inJSON := fmt.Sprintf(`{"cmd": "up", "healthChecks": [{"protocol": "COMMAND", "command": {"value": %q}}]}`,
			command)
		inBlock := fmt.Sprintf("health { command = %q }", command)
		for _, block := range []string{appOn("marathon", inJSON, ""), appOn("marathon", `{"cmd": "up"}`, inBlock)} {
			judged, err := report.CheckMove(mustEvaluate(t, block), app.Target{To: "swarm.main"}, nil)
			if err != nil {
				t.Fatal(err)
			}
			if o := judged.Outlooks[0]; says(o, "has backslashes") != want {
				t.Errorf("%s has the findings %v", block, o.Findings)
			}
		}
	}
}

func TestIPAddressOfAVirtualHostIsNoCall(t *testing.T) {
	const stock = `{"cmd": "serve", "labels": {"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": %q}}`
	for host, want := range map[string]int{"10.0.0.9": 0, "stock.example.com": 1} {
		defs := map[string]string{"stock": fmt.Sprintf(stock, host), "till": `{"cmd": "ask ` + host + `:7000"}`}
		if calls := outlooks(t, defs)["till"].Calls; len(calls) != want {
			t.Errorf("%s has the calls %v", host, calls)
		}
	}
}

func TestCallsThatDependOnHosts(t *testing.T) {
	const stock = `{"container": {"docker": {"image": "a"},
		"portMappings": [{"containerPort": 80, "hostPort": 6379, "servicePort": 10013}]},
		"networks": [{"mode": "container/bridge"}],
		"labels": {"HAPROXY_GROUP": "internal", "HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL": "10.0.0.21/32"}}`
	const limited, fixed = "admits only some networks", "the fixed port of an app"
	for address, want := range map[string]string{
		"lb:10013": limited, "lb:10014": "", "redis://m1:6379": fixed, "m1:6380": "", "example.com:6379": "",
	} {
		o := outlooks(t, map[string]string{"stock": stock, "till": `{"cmd": "ask ` + address + `"}`})["till"]
		if says(o, limited) != (want == limited) || says(o, fixed) != (want == fixed) {
			t.Errorf("%s has the findings %v", address, o.Findings)
		}
	}
}

func TestMoveBeforeTheFirstApply(t *testing.T) {
	moved := appOn("swarm", `{"id": "/shop/till", "cmd": "serve"}`, "")
	stays := strings.Replace(appOn("marathon", `{"id": "/shop/till", "cmd": "serve"}`, ""), `"a"`, `"b"`, 1)
	const till = `{"id": "/shop/till", "instances": 1}`
	for _, c := range []struct{ blocks, running, want string }{
		{moved, till, "leaves behind the app /shop/till on marathon.main: in-use"},
		{moved, `{"id": "/shop/till", "instances": 0}`, ""},
		{moved, `{"id": "/till", "instances": 1}`, ""},
		{moved + stays, till, ""},
	} {
		r, _ := providers.First(mustEvaluate(t, c.blocks), func(r *plan.Resource) bool { return r.Addr == "app.a" })
		q := &plan.Inquiry{Known: map[string]plan.Facts{"m1": {}}, Missing: map[string][]plan.Query{}}
		for _, query := range r.Spec.Queries() { // the swarm doesn't exist yet
			q.Known["m1"][query.Key()] = steps.HTTPFact{Status: 503}
		}
		got := ""
		for _, finder := range r.Spec.Diff(plan.Input{Facts: q.Known["m1"]}).Guards {
			finder.Effects(q, "m1")
			for _, query := range q.Missing["m1"] {
				q.Known["m1"][query.Key()] = steps.HTTPFact{Status: 200, Body: []byte(`{"apps": [` + c.running + `]}`)}
			}
			for _, e := range finder.Effects(q, "m1") {
				got += e.Name() + ": " + e.Needs
			}
		}
		if got != c.want {
			t.Errorf("with %s: got %q, want %q", c.running, got, c.want)
		}
	}
}
