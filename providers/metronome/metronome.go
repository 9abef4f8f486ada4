// Package metronome has the block metronome, and runs jobs on it: it implements app.JobPlatform.
//
// Metronome is the framework that runs jobs on Mesos, now or by a schedule. Nearly all of it on
// hosts is in providers/kit/framework; here are its variables and what is wrong with some of its
// versions. A job becomes a definition (job.go), which is checked as Metronome would check it
// (fields.txt, cron.go) and compared with what Metronome answers in a normal form
// (job_state.go). It must not import hcl, cmd or steps/ssh.
package metronome

import (
	"strconv"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/framework"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/steps"
)

// Provider returns the provider of the metronome block.
func Provider() providers.Provider {
	block := providers.Define("metronome",
		"Metronome, the framework that runs jobs on Mesos, on demand or on a schedule",
		false, expand).Exporting(framework.Exports).Recognised(software.Recognise(nil))
	return providers.Provider{Name: "metronome", Blocks: []providers.Block{block}, Orphans: software.Orphans(),
		Settle: software.Settle}
}

// Kind is Metronome as a kind of platform.
func Kind() app.Kind {
	return app.Kind{
		Terms: []app.Term{
			app.Means(`run\.(cmd|args)`, "command", nil),
			app.Means(`run\.(docker\.image|ucr\.image\.id)`, "image", nil),
			app.Means(`run\.mem`, "memory", providers.InMegabytes),
			app.Means(`run\.disk`, "disk", providers.InMegabytes),
			app.Means(`schedule\.startingDeadlineSeconds`, "schedule.starting_deadline", app.Seconds),
			app.Means(`schedule\.concurrencyPolicy`, "schedule.concurrent", func(policy string) string {
				return strconv.FormatBool(policy == "ALLOW")
			}),
			app.Means(`run\.(cpus|env\..*)`, "$1", nil),
		},
		Runs: app.Jobs, Block: "metronome", Schema: &nativeBlock{}, Recognise: recognise, Left: abandoned,
		Doc: "other settings of a run, with Metronome's field names", Split: split, Describe: describe,
		Without: without,
		Of: func(handle any) app.Platform {
			if h, ok := handle.(*Handle); ok {
				return h
			}
			return nil
		},
	}
}

// Block is the schema of metronome.
type Block struct{ framework.Block }

// Handle is what jobs get that refer to a Metronome.
type Handle struct {
	Name    string           // address of the block
	API     steps.API        // all instances; each of them passes requests on to the leader
	Hosts   []string         // hosts through which it is reached, in order
	Version *version.Version // github.com/hashicorp/go-version
	Ready   string           // barrier that is done when an instance leads

	jobs    *jobs
	tenant  *mesos.Tenant
	masters steps.API // without servers if the cluster isn't declared here
}

var _ app.JobPlatform = (*Handle)(nil)

func (h *Handle) Reach() ([]string, string) { return h.Hosts, h.Ready }

// lost are versions that look for their data in another place in ZooKeeper than those before
// them, so that all jobs seem to be gone (changelog.md, 0.6.48).
var lost, _ = version.NewConstraint(">= 0.6.41, < 0.6.48")

func expand(in *providers.Instance, b *Block) (providers.Expansion, diag.List) {
	f, ds := framework.New(in, b, software)
	if ds.HasErrors() {
		return providers.Expansion{}, ds
	}
	if lost.Check(f.Version.Core()) {
		return providers.Expansion{}, diag.Errorf(b.Version.At, "Version loses its jobs", "Metronome %s looks for its jobs in another place in ZooKeeper than earlier versions, so that they seem to be lost. Use 0.6.48 or later, or 0.6.40 or earlier.", f.Version)
	}
	if t := b.TLS; t != nil && !t.Only.V && len(f.Instances) > 1 {
		ds = append(ds, diag.Warnf(t.Range, "HTTPS works on the leader only", "While the plain port is open, instances that don't lead can't pass on requests that came by HTTPS. Set only = true to close it.")...)
	}
	f.Scheduler = scheduler(f.API)
	x := f.Expand(in)
	h := &Handle{Name: string(in.Addr), API: f.API, Hosts: f.Hosts(), Version: f.Version, Ready: f.Ready(), jobs: &jobs{}}
	if h.API.Proxied = true; f.Mesos != nil {
		h.masters = f.Mesos.Agents().API
	}
	h.tenant = f.Tenant
	x.Handle, x.Orphan = h, h.orphan
	return x, append(ds, f.Tenant.Check(in.Range)...)
}
