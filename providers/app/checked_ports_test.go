package app_test

import (
	"slices"
	"testing"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

func TestPortsThatACheckAsksItsHostFor(t *testing.T) {
	number := func(n int) providers.Attr[int] { return providers.Attr[int]{V: n, Set: true} }
	ports := []app.Port{{Name: "web", Container: number(80)},
		{Name: "sql", Container: number(5432), Host: number(6432)}}
	for line, want := range map[string][]int{
		"curl -m 10 http://$HOST:$PORT0/":             {80},
		`nc -z "${HOST}" "${PORT_SQL}"`:               {6432},
		"ping -h $HOST -p5432":                        {5432},
		"ping -p $PORT_WEB -h $HOST":                  {80},
		"curl http://$HOST/ok -m 10":                  {80},
		"curl localhost:$PORT0 && curl $HOST:8500/v1": {8500},
		"curl $HOST:80; ping $HOST":                   {80, 0},
		"curl $HOSTNAME:80":                           nil,
	} {
		if got := app.PortsAtHost(line, ports); !slices.Equal(got, want) {
			t.Errorf("%s asks for %v, want %v", line, got, want)
		}
	}
}
