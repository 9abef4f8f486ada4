package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os/exec"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// treeShapes are the ways to declare the files of the directory site on ALL hosts.
var treeShapes = []struct {
	name, hcl string
	goal      float64
}{
	{"a tree", `directory "site" {
  on     = ALL
  path   = "/srv/site"
  source = "site"
}`, 2},
	{"file blocks", `file "site" {
  for_each = fileset("site", "**")
  on       = ALL
  path     = "/srv/site/${each.key}"
  source   = "site/${each.key}"
  parents  = true
}`, 6},
}

// tree measures the CPU time of the first apply of small files against tar, and that of a plan against rsync.
func (b *bench) tree(ctx context.Context, runs, files int) error {
	for i := range files {
		var text strings.Builder
		for range 30 {
			fmt.Fprintf(&text, "<p>%s</p>\n", strings.ToLower(rand.Text()))
		}
		if err := b.dir.Write(fmt.Sprintf("site/d%d/f%d.html", i%max(1, files*35/100), i), text.String()); err != nil {
			return err
		}
	}
	// everywhere runs a script for each host; $1 is its login, and $ssh the command that reaches it.
	everywhere := func(script string) func(context.Context) error {
		return func(ctx context.Context) error {
			var g errgroup.Group
			for _, h := range b.s.Hosts {
				g.Go(func() error {
					cmd := exec.CommandContext(ctx, "sh", "-c", `ssh="ssh -F $2"; `+script,
						"sh", "root@"+h.Name, b.s.SSHConfig)
					cmd.Dir = b.dir.Path
					if out, err := cmd.CombinedOutput(); err != nil {
						return fmt.Errorf("%w: %s", err, out)
					}
					return nil
				})
			}
			return g.Wait()
		}
	}
	var all []string
	for _, h := range b.s.Hosts {
		all = append(all, "host."+h.Name)
	}
	clean := everywhere(`$ssh $1 rm -rf /srv/site /var/lib/clusterform`)
	install := everywhere(`$ssh $1 'command -v rsync || { apt-get update && apt-get install -y rsync; }'`)
	if err := install(ctx); err != nil {
		return err
	}
	for _, shape := range treeShapes {
		hcl := strings.Replace(shape.hcl, "ALL", "["+strings.Join(all, ", ")+"]", 1)
		if err := b.dir.Write("bench.cf.hcl", harness.HostsHCL(b.s, "root", false)+hcl); err != nil {
			return err
		}
		var w [4]work
		tar := everywhere(`tar -c site | $ssh $1 tar -x -C /srv`)
		rsync := everywhere(`rsync -anc -e "$ssh" site $1:/srv/`)
		_, err := measure(ctx, runs, contender{"tar over ssh", clean, w[0].of(b.s.Name, tar)},
			contender{"first apply, " + shape.name, clean, w[1].of(b.s.Name, b.apply)},
			contender{"rsync -nc", nil, w[2].of(b.s.Name, rsync)},
			contender{"plan, " + shape.name, nil, w[3].of(b.s.Name, b.plan)})
		if err != nil {
			return err
		}
		fmt.Printf("their CPU times: %v, %v, %v, %v\n", w[0].median(), w[1].median(), w[2].median(), w[3].median())
		verdict("CPU of the first apply / tar", ratio(w[1].median(), w[0].median()), shape.goal, true)
		verdict("CPU of the plan / rsync -nc", ratio(w[3].median(), w[2].median()), 0.5, true)
	}
	return nil
}
