package move

import (
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

func TestMoveBreaksCallsToItsOwnHost(t *testing.T) {
	host := func(tcp, udp, names string) plan.Facts {
		return plan.Facts{daemon.Port{}.Sockets().Key(): steps.OutputFact{Stdout: []byte(tcp)},
			daemon.Port{UDP: true}.Sockets().Key(): steps.OutputFact{Stdout: []byte(udp)},
			askHostsFile.Key():                     steps.OutputFact{Stdout: []byte(names)}}
	}
	known := map[string]plan.Facts{ // 0x50 is 80
		"a1": host("0:0050 0:0051 0:0052", "0:0053", "127.0.0.1 localhost\n\n10.0.0.9 ledger mail"),
		"w1": host("0:0051", "", "10.0.0.9 mail"),
	}
	onHost, inPod := app.Start{HostNetwork: true}, app.Start{Env: map[string]string{"HOST": app.TaskAddress}}
	for _, c := range []struct {
		start         app.Start
		command, want string
	}{
		{app.Start{}, "get $HOST:80 ${HOST}:80", "its calls to port 80 of its own host in command"},
		{app.Start{}, "LOG_HOST=$HOST LOG_PORT=83 send", "its calls to port 83 of its own host in env.LOG_HOST"},
		{app.Start{}, "get $HOST:81 $HOST:82 $HOST:84 localhost:82", ""},
		{app.Start{}, "get localhost:81", "its calls to port 81 of its own host in command"},
		{onHost, "get localhost:80", "its calls to port 80 of its own host in command"},
		{inPod, "get $HOST:81", "its calls to port 81 of its own host in command"},
		{app.Start{}, "get http://mail/", "a host name in command"},
		{onHost, "get http://mail/", ""},
		{onHost, "get ledger:5432", "a host name in command"},
	} {
		d := new(app.Declaration)
		d.In.Body.Set("command", cty.StringVal(c.command), "")
		moving := caller{Declaration: d, start: c.start, before: []string{"a1"}, after: []string{"w1"},
			ports: []int{82}}
		effects := moving.brokenCalls(&plan.Inquiry{Known: known})
		got := providers.Map(effects, func(e plan.Effect) string { return e.Object })
		if strings.Join(got, "; ") != c.want {
			t.Errorf("%s: %q", c.command, got)
		}
	}
}
