package follower

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/program/internal/haproxy"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

func TestLabelsLeaveThePortOfAStoppedProgram(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	own := table.Route{Listen: r.freePort(), Backends: []table.Backend{to("old", "git", 100)}}
	neighbour, err := net.Listen("tcp", haproxy.Listener(r.settings, own))
	r.must(err)
	defer neighbour.Close()
	problem := func(text string) func() bool {
		return func() bool { return strings.Contains(fmt.Sprint(r.status().Problems), text) }
	}
	r.platforms["old"].set(r.labelled("git", "git", "PORT", strconv.Itoa(own.Listen)))
	r.follow()
	r.until("the clash", problem("already in use"))
	time.Sleep(briefUse)
	r.route(routeFor("other", "git"))

	// As in a reboot, the follower is back before its neighbour.
	r.stop()
	neighbour.Close()
	r.follow()
	r.until("the reservation", problem("may only be restarting"))
	r.want("GET http://git/", "200 git")

	r.route(own)
	r.want(fmt.Sprintf("GET http://127.0.0.1:%d/", own.Listen), "200 git")
	r.until("the end of the problem", func() bool { return len(r.status().Problems) == 0 })
}
