package follower

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

func TestOwnersOfAddresses(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	since := func(year int, a feed.App) feed.App {
		a.Created = time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
		return a
	}
	stopped := since(2010, r.labelled("blue", "pair", "BACKEND_WEIGHT", "5"))
	stopped.Wanted, stopped.Endpoints = 0, nil
	r.platforms["old"].set(stopped, since(2020, r.labelled("green", "pair")),
		since(2020, r.labelled("dev-shop", "shop")), since(2010, r.labelled("shop", "shop")),
		r.labelled("light", "weight"), r.labelled("weighty", "weight", "BACKEND_WEIGHT", "9"),
		r.labelled("a", "paths", "PATH", "/a /static"), r.labelled("b", "paths,other", "PATH", "/static /b"),
		appOf("declared", r.task("declared")), r.labelled("longer", "block", "PATH", "-i /CART/x /free"),
		r.labelled("heavier", "block", "BACKEND_WEIGHT", "2"),
		since(2010, r.labelled("guarded", "closed", "BACKEND_HEAD", "x")), r.labelled("copy", "closed"),
		r.labelled("adopted", "site"), r.labelled("api", "site", "PATH", "/api"))
	r.follow()
	r.route(table.Route{Hosts: []string{"block"}, Paths: []string{"/cart"},
		Backends: []table.Backend{to("old", "declared", 100)}},
		table.Route{Hosts: []string{"site"}, Backends: []table.Backend{to("old", "adopted", 100)}})
	for address, app := range map[string]string{"pair/": "green", "shop/": "shop", "weight/": "weighty",
		"paths/static": "a", "paths/b": "b", "other/static": "b",
		"block/cart": "declared", "block/cart/x": "declared", "block/free": "longer", "block/": "heavier",
		"site/": "adopted", "site/api": "api"} {
		r.want("GET http://"+address, "200 "+app)
	}
	r.want("GET http://closed/", "404")
	problems := r.status().Problems
	if !slices.Contains(problems, "longer on old doesn't get block/CART/x, which belongs to declared on old") ||
		strings.Contains(strings.Join(problems, " "), "adopted") {
		t.Errorf("the problems are %q", problems)
	}
}

func TestLabelsLeaveOtherPathsToAWildcard(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.platforms["old"].set(appOf("/any", r.task("any")), r.labelled("whole", "b.shop.test"),
		r.labelled("blog", "a.shop.test", "PATH", "/blog"))
	r.follow()
	staff, export := routeFor("*.shop.test", "/any"), routeFor("*.shop.test", "/any")
	staff.Paths, export.Paths = []string{"/staff"}, []string{"/staff/export"}
	staff.Login = strings.Split(annsLabel, ":")
	r.route(routeFor("*.shop.test", "/any"), staff, export)
	for address, want := range map[string]string{"a.shop.test/blog": "200 blog", "a.shop.test/": "200 any",
		"a.shop.test/staff": "401", "a.shop.test/staff/export": "401", "a.shop.test//staff": "400",
		"b.shop.test/staff": "200 whole", "c.shop.test/blog": "200 any"} {
		r.want("GET http://"+address, want)
	}
}
