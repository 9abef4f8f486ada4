package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

const largeCluster = `
host "m" {
  for_each = { m1 = "10.0.0.11", m2 = "10.0.0.12", m3 = "10.0.0.13" }
  address  = each.value
}
host "a" {
  for_each = { for i in flatten([for i in range(%d) : [for j in range(10) : i * 10 + j]]) : "a${i}" => i }
  address  = cidrhost("10.1.0.0/16", each.value + 1)
}
zookeeper "main" {
  open = true
  hosts = host.m
}
mesos "prod" {
  open = true
  version   = "1.11.0"
  zookeeper = zookeeper.main
  masters { hosts = host.m }
  agents "default" {
    hosts          = host.a
    containerizers = ["docker", "mesos"]
    resources      = { cpus = 4, mem = "8GB", disk = "10GB" }
    docker {}
  }
}
marathon "main" {
  open = true
  hosts   = host.m
  version = "1.10.26"
  mesos   = mesos.prod
  flags   = { enable_features = "task_killing" }
}
proxy "edge" {
  on        = host.m
  platforms = [marathon.main]
}
`

const routedApp = `
app "w%d" {
  platform  = marathon.main
  image     = "nginx:1.27"
  instances = 2
  port "http" {
    container = 80
    route { host = "w%[1]d.example.com" }
  }
  marathon { constraints = [["hostname", %s]] }
}
`

// onLargeCluster returns what runs a command on a new cluster with twice as many routed apps as agents. Every other app
// is pinned to an agent.
func onLargeCluster(t testing.TB, agents int, args ...string) func() {
	var text strings.Builder
	fmt.Fprintf(&text, largeCluster, agents/10)
	for i := range agents {
		fmt.Fprintf(&text, routedApp, 2*i, `"UNIQUE"`)
		fmt.Fprintf(&text, routedApp, 2*i+1, fmt.Sprintf(`"CLUSTER", "10.1.%d.%d"`, (i+1)/256, (i+1)%256))
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(text.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	return func() {
		var errs bytes.Buffer
		w := World{Args: append(args, dir), Stdin: strings.NewReader(""), Stdout: io.Discard, Stderr: &errs}
		if code := Main(context.Background(), w); code != exitOK || errs.Len() > 0 {
			t.Fatalf("exit code %d:\n%.2000s", code, &errs)
		}
	}
}

var offlineCommands = [][]string{{"validate"}, {"plan", "-imaginary"}}

// BenchmarkNewCluster measures validate and the first plan. Their cost per agent must not grow with the cluster.
func BenchmarkNewCluster(b *testing.B) {
	for _, args := range offlineCommands {
		for _, agents := range []int{200, 2000} {
			b.Run(fmt.Sprintf("%s,agents=%d", args[0], agents), func(b *testing.B) {
				b.ReportAllocs()
				run := onLargeCluster(b, agents, args...)
				for b.Loop() {
					run()
				}
			})
		}
	}
}

func TestMemoryGrowsWithTheCluster(t *testing.T) {
	for _, args := range offlineCommands {
		allocated := func(agents int) float64 {
			run := onLargeCluster(t, agents, args...)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			run()
			runtime.ReadMemStats(&after)
			return float64(after.TotalAlloc - before.TotalAlloc)
		}
		allocated(10) // reads the tables
		if ratio := allocated(500) / allocated(50); ratio > 11 {
			t.Errorf("%s allocates %.1f times as much for ten times the agents and apps", args[0], ratio)
		}
	}
}
