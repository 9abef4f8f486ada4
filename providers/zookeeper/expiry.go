package zookeeper

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/tls"
	"github.com/clusterform/clusterform/steps"
)

// What ends a server that nobody looks at: its certificates expire, its data outgrows the heap, or
// its files fill the disk.

// stores are the prefixes of the keys that name files with certificates, and the keys that make a
// server read these again by itself (zookeeperAdmin.md, "Encryption, Authentication, Authorization
// Options").
var stores = []struct{ prefix, reload string }{
	{"ssl.quorum.keyStore", "sslQuorumReloadCertFiles"},
	{"ssl.quorum.trustStore", "sslQuorumReloadCertFiles"},
	{"ssl.keyStore", "client.certReload"},
	{"ssl.trustStore", "client.certReload"},
}

// readStores restarts a server when a file with its certificates changes. It returns those that no
// certificate block reports.
func (e *ensemble) readStores(in *providers.Instance, d *daemon.Daemon) (given []tls.GivenStore) {
	for _, s := range stores {
		path := e.extra[s.prefix+".location"]
		if path == "" || strings.HasPrefix(path, accessDir+"/") {
			continue
		}
		block, keys := linux.Writer(in, d.Host, path)
		if !tls.Issues(block) {
			given = append(given, tls.GivenStore{Path: path, Password: secret.New(e.extra[s.prefix+".password"])})
		}
		if !strings.EqualFold(e.extra[s.reload], "true") {
			d.Service.Watch = append(d.Service.Watch, path)
			for _, key := range keys {
				d.Reads(key)
			}
		}
	}
	return given
}

// files asks for the number of snapshots, the bytes of all snapshots and logs and of the newest
// snapshot, and the free kilobytes of the fuller disk.
func (e *ensemble) files() steps.Output {
	dirs := strings.Join(providers.Map(versionDirs(e.dataDir, e.dataLogDir), steps.Quote), " ")
	return steps.Output{Script: `ls -lnt ` + dirs + ` | awk '$NF ~ /^snapshot\./ && !n++ { newest = $5 }
  $NF ~ /^(snapshot|log)\./ { all += $5 } END { printf "%d %.0f %.0f ", n, all, newest }'
df -Pk ` + dirs + ` | awk 'NR == 2 || NR > 2 && $4 < free { free = $4 } END { print free }'`}
}

func (g gate) mntr() steps.TCP { return mntr(g.own.Address) }

const (
	// logChunk is the space that a server allocates for its log at a time (preAllocSize).
	logChunk = 64 << 20
	// heapShare: data of more than this part of the heap is reported. Nodes, watches, recent
	// transactions and the garbage collector need the rest.
	heapShare = 4
	// piledUp is how many snapshots beyond autopurge_retain show that nothing removes them.
	piledUp = 100
)

// data reports the size of a server's data, in memory and on disk. It reports nothing before the
// server's first start.
func (g gate) data(f plan.Facts) []plan.Report {
	e := g.ensemble
	listed, _ := e.files().In(f)
	var snapshots, stored, newest, free int64
	if _, err := fmt.Sscan(string(listed.Stdout), &snapshots, &stored, &newest, &free); err != nil {
		return nil
	}
	metrics, _ := g.mntr().In(f)
	size, err := strconv.ParseInt(said(metrics.Answer, "zk_approximate_data_size"), 10, 64)
	if err != nil {
		size = newest
	}
	heap, free := max(16<<20, int64(e.heap)), free<<10
	r := plan.Report{Kind: "ZooKeeper database", Facts: []plan.ReportField{
		{Name: "size_bytes", Value: size, Text: fmt.Sprintf("%d MB", size>>20)},
		{Name: "heap_bytes", Value: heap, Text: fmt.Sprintf("in a heap of %d MB", heap>>20)},
		{Name: "files_bytes", Value: stored, Text: fmt.Sprintf("%d MB on disk", stored>>20)},
		{Name: "disk_free_bytes", Value: free},
		{Name: "snapshots", Value: snapshots},
	}}
	found := func(remedy, format string, args ...any) {
		r.Findings = append(r.Findings, plan.Finding{Problem: fmt.Sprintf(format, args...), Remedy: remedy,
			Symptom: plan.Advisory})
	}
	if e.heap == 0 { // somebody else's service sets it
		r.Facts = slices.Delete(r.Facts, 1, 2)
	} else if size > heap/heapShare {
		found("All servers have the same data, so they run out of memory together. "+
			"Raise heap and apply, or delete nodes.",
			"its %d MB fill %d%% of the heap", size>>20, 100*size/heap)
	}
	if need := 2 * (max(size, newest) + logChunk); free < need {
		found("A server stops when it can't write. Free space in "+e.dataDir+", or lower autopurge_retain.",
			"its disk has %d MB left, and two more snapshots with their logs need %d MB", free>>20, need>>20)
	}
	if e.purgeInterval == 0 && snapshots > int64(e.purgeRetain+piledUp) {
		found("Set autopurge_interval = 1, and apply.",
			"nothing removes its %d snapshots, which take %d MB with their logs", snapshots, stored>>20)
	}
	return []plan.Report{r}
}
