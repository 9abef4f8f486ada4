package services

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestLabelsOfOtherProxies(t *testing.T) {
	const caddy, flow = `caddy = "a.test",`, `"com.df.port" = 80,`
	for _, c := range []struct{ old, new, want string }{
		{caddy + `"caddy.basicauth.ann" = "x"`, caddy, "exposes the routes of Caddy to plain"},
		{caddy + `"caddy.basicauth.ann" = "x"`, caddy + `"caddy.basic_auth.bob" = "y"`, ""},
		{caddy + `"caddy.basicauth.ann" = "x"`, "", ""},
		{flow + `"com.df.users" = "u:x"`, flow, "exposes the routes of Docker Flow Proxy to plain"},
		{flow + `"com.df.users" = "u:x"`, flow + `"com.df.usersSecret" = "s"`, ""},
	} {
		e := withDatabase(t)
		set(e.service("plain"), "Spec", database(t, "labels = {"+c.old+"}", "").spec())
		if got := needed(e.state(database(t, "labels = {"+c.new+"}", ""), plan.Input{}).Effects); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestRouteMustNotBypassOtherProxies(t *testing.T) {
	const body = `labels = { "com.df.users" = "u:x" }
port "http" {
  route {
    host = "a.test"
    %s
  }
}`
	if _, ds := load(t, block(fmt.Sprintf(body, ""))); !strings.Contains(fmt.Sprint(ds), "would be unprotected") {
		t.Errorf("the diagnostics are %v", ds)
	}
	declare(t, fmt.Sprintf(body, `networks = ["0.0.0.0/0", "::/0"]`))
}
