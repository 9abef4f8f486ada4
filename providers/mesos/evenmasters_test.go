package mesos

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/master"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// Where there is no registry yet, an even number of masters starts with one fewer. Two masters are
// refused.
func TestEvenNumberOfMastersBeginsOdd(t *testing.T) {
	// What a host says: - nothing was read, . no log, b a blank log and no master,
	// 2 3 runs with that quorum and is not recovered, @ # runs with 2 or 3, and is.
	for _, c := range []struct {
		hosts string
		want  string
		no    string
	}{
		{hosts: "....", want: "3 masters create the registry"},
		{hosts: "b2..", want: "3 masters create the registry"},
		{hosts: "b...", want: "3 masters create the registry"},
		{hosts: "222.", want: "3 masters create the registry"},
		{hosts: "@@2.", want: "3 masters create the registry"},
		{hosts: "....", want: "3 masters create the registry"}, // it was begun, the last one joins
		{hosts: "....", want: "3 masters create the registry"}, // and the quorum was raised
		{hosts: "....", want: "3 masters create the registry"}, // and one of them starts
		{hosts: "....", want: "3 masters create the registry"}, // all is done
		{hosts: "....", want: "3 masters create the registry"}, // all are down
		{hosts: "....", want: "3 masters create the registry"}, // not all were read
		{hosts: "..."}, // an odd number
		{hosts: "......", want: "5 masters create the registry"},
		{hosts: "..", no: "Two masters can't form a quorum"},
		{hosts: "@."}, // three became two, and one has lost its disk
		{hosts: "bb"},
	} {
		var hosts []string
		for i := range c.hosts {
			hosts = append(hosts, fmt.Sprint("m", i))
		}
		m := deployed(t, hosts, args{"quorum": fmt.Sprint(len(c.hosts)/2 + 1)})
		facts := map[string]plan.Facts{}
		for i, n := range m.Masters.Nodes {
			q, f := c.hosts[i], plan.Facts{}
			if q == '-' {
				continue
			}
			facts[n.Host.Name] = f
			log := master.State{WorkDir: m.Masters.WorkDir}.Log().Key()
			f[log] = steps.FileFact{Kind: steps.Dir}
			switch q {
			case '.':
				f[log] = steps.FileFact{Kind: steps.Absent}
			case 'b':
			default:
				recovered := 0
				if at := strings.IndexRune("@#", rune(q)); at >= 0 {
					recovered, q = 1, "23"[at]
				}
				f[m.Metrics(n).Key()] = steps.HTTPFact{Status: 200, Body: fmt.Appendf(nil, `{"registrar/log/recovered":%d}`, recovered)}
				f[steps.Process{Service: process.MasterService}.Key()] = steps.ProcessFact{PID: 1, Args: []string{"mesos-master", fmt.Sprintf("--quorum=%c", q)}}
			}
		}
		x := m.onHosts()
		passes, ds := m.sequence(&x).Passes(facts)
		got := ""
		if len(passes) > 0 {
			got = passes[0].Title
			lanes := map[string]bool{}
			for _, r := range passes[0].Resources {
				lanes[r.Lane] = true
			}
			if len(lanes) != len(c.hosts)-1 || lanes[fmt.Sprint("m", len(c.hosts)-1)] {
				t.Errorf("%s: the pass is on %v", c.hosts, lanes)
			}
		}
		if got != c.want || (c.no == "") != !ds.HasErrors() || !strings.Contains(ds.Error(), c.no) {
			t.Errorf("%s: pass %q, %v", c.hosts, got, ds)
		}
	}
}
