package docker

import "testing"

func TestSettingsOfTheDefaultBridge(t *testing.T) {
	const (
		joined     = `"Networks":{"bridge":{}},`
		published  = `"Running":true,"Ports":{"80/tcp":[{"HostIp":""}]}}` + "\n"
		containers = `{"Name":"/web.1.aaaaaaaaaaaaaaaaaaaaaaaaa",` + joined + published +
			`{"Name":"/web.2.bbbbbbbbbbbbbbbbbbbbbbbbb",` + joined + published +
			`{"Name":"/elsewhere","Networks":{"shop":{}},` + published +
			`{"Name":"/stopped",` + joined + `"PublishAll":true}` + "\n" +
			`{"Name":"/db",` + joined + `"Running":true,"Ports":{"5432/tcp":[{"HostIp":"10.0.0.1"}]}}`
		local   = `daemon = { ip = "127.0.0.1" }`
		closes  = "closes the ports of the service web"
		exposes = "exposes the ports of the service web"
	)
	for _, c := range []struct{ from, to, want string }{
		{"", local, closes},
		{"", `daemon = { ip = "0.0.0.0", icc = false, ip-masq = false }`, ""},
		{"", `options = ["--bridge=none"]`, "breaks the container db; breaks the service web"},
		{"", `daemon = { iptables = false, userland-proxy = false }`,
			"breaks the ports of the container db; breaks the ports of the service web"},
		{local, "", exposes},
		{local, `daemon = { ip = "10.0.0.1" }`, closes + "; " + exposes},
		{local, `options = ["--ip=127.0.0.1"]`, ""},
		{`daemon = { icc = false }`, "daemon = {}", "exposes the container db; exposes the service web"},
		{`daemon = { bridge = "none" }`, local, ""},
	} {
		s := newSite(t, engineWith(c.from))
		s.prints(plainEngine.inspect(), containers)
		s.plans(engineWith(c.to), c.want)
	}
}
