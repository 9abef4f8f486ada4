package apptest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/move"
	"github.com/clusterform/clusterform/providers/kit/transfer"
	"github.com/clusterform/clusterform/steps"
)

// The platforms in memory between which data moves.
const oldPlatform, newPlatform = "source.main", "keeper.main"

// database is an app with a persistent volume at /data.
type database struct{ workload }

func (d database) Compare(in plan.Input) app.State {
	s := d.workload.Compare(in)
	if s.Exists {
		s.Persistent, s.Mounts, s.DeletedVolumes = true, []app.Mount{{Path: "/data", Name: "data"}}, []string{"data"}
	}
	return s
}

type source struct{ database }

func (source) Locate(app.Ask, app.Mount) ([]string, string, error) {
	return []string{"m1"}, "/old", nil
}

func (source) Neighbours(app.Ask, []string) (map[string][]app.Mount, error) { return nil, nil }

func (s source) Suspend([]string) plan.Operation {
	return s.Apply(app.Deploy, app.State{Exists: true})[0]
}

type keeper struct{ database }

func (keeper) Provide(app.Volume) []plan.Operation           { return nil }
func (keeper) Directory(app.Ask, app.Volume) (string, error) { return "/new", nil }
func (keeper) CheckNode(app.Ask, *providers.Host) error      { return nil }

func withData(w workload) app.App {
	if w.platform == oldPlatform {
		return source{database{w}}
	}
	return keeper{database{w}}
}

type dataPlatform struct{ platform }

func (p dataPlatform) Accept(in *providers.Instance, s *app.Spec) (app.App, diag.List) {
	w, ds := p.platform.Accept(in, s)
	return withData(w.(workload)), ds
}

func dataProviders() []providers.Provider {
	var blocks []providers.Block
	var kinds []app.Kind
	for _, name := range []string{"source", "keeper"} {
		own := dataPlatform{platform(name + ".main")}
		blocks = append(blocks, providers.Define(name, "A platform in memory", false,
			func(*providers.Instance, *struct{}) (providers.Expansion, diag.List) {
				return providers.Expansion{Handle: own}, nil
			}))
		kinds = append(kinds, app.Kind{Runs: app.Apps, Block: name, Schema: &struct{}{}, Doc: "nothing",
			Of: func(handle any) app.Platform {
				if handle != own {
					return nil
				}
				return own
			},
			Left: func(address string, c plan.Orphan) app.Workload {
				return withData(workload{query: query{address, c.Kind, "x"}, def: definition{Owner: c.Configuration}})
			}})
	}
	return []providers.Provider{{Blocks: blocks}, app.Provider(move.Hosts{}, kinds...)}
}

// disk runs the commands of package transfer. The content of a directory is its number of orders.
type disk struct {
	orders                  map[string]int // by platform
	staged                  int
	begun, staging, checked bool
}

func (d *disk) run(script string) (string, error) {
	switch command := strings.Fields(script[strings.LastIndex(script, "\n")+1:])[0]; {
	case command == "measure":
		return "1", nil
	case command == "links", command == "copied", command == "empty", command == "namesakes", command == "grep":
	case command == "unnamed", command == "listeners":
	case command == "inspect":
		return d.inspect(), nil
	case command == "begin" && d.orders[newPlatform] == 0:
		d.begun, d.staging, d.checked = true, true, false
	case command == "copy" && d.staging:
		d.staged = d.orders[oldPlatform]
	case command == "confirm" && d.staging && d.staged == d.orders[oldPlatform]:
		d.checked = true
	case command == "deliver" && d.checked && d.orders[newPlatform] == 0:
		d.orders[newPlatform], d.staging = d.staged, false
	default:
		return "", errors.New(command + " fails")
	}
	return "", nil
}

func (d *disk) inspect() string {
	stage, from := transfer.Vacant, "\n"
	if d.checked && !d.staging {
		stage = transfer.Delivered
	} else if d.orders[newPlatform] > 0 {
		stage = transfer.Occupied
	}
	if d.begun {
		from = "m1\n/old"
	}
	return fmt.Sprintf("%s\n1\n100\n0\n%s\n", stage, from)
}

// diskHost adds a disk to a host in memory. after runs after each write; once alive is false, nothing does.
type diskHost struct {
	memoryHost
	disk  *disk
	alive func() bool
	after func()
}

func (h diskHost) Open(context.Context, string) (plan.Lane, error) {
	return diskLane{memoryLane{h.memoryHost}, h}, nil
}

type diskLane struct {
	memoryLane
	host diskHost
}

func (l diskLane) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	out, err := l.memoryLane.Read(ctx, qs)
	for _, q := range qs {
		if command, is := q.(steps.Output); is {
			text, failure := l.host.disk.run(command.Script)
			out.Facts[q.Key()], err = steps.OutputFact{Stdout: []byte(text)}, errors.Join(err, failure)
		}
	}
	return out, err
}

var errKilled = errors.New("killed")

func (l diskLane) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	if !l.host.alive() {
		return nil, errKilled
	}
	l.host.after() // the ledger
	b.Steps = slices.Clone(b.Steps)
	for i, step := range b.Steps {
		b.Steps[i].Ops = providers.Map(step.Ops, l.watch)
	}
	out, err := l.memoryLane.Run(ctx, b, on)
	if !l.host.alive() {
		return nil, errKilled
	}
	return out, err
}

func (l diskLane) watch(op plan.Operation) plan.Operation {
	if delegate, is := op.(steps.Delegate); is {
		op = delegate.Ops[0]
	}
	own, _ := op.(operation)
	return operation{own.query, func(r *record) (err error) {
		if !l.host.alive() {
			return errKilled
		}
		switch o := op.(type) {
		case operation:
			err = o.do(r)
			l.h.records[o.query] = *r
		case steps.Command:
			_, err = l.host.disk.run(o.Script)
		case steps.Pipe:
			_, err = l.host.disk.run(o.Script)
		}
		l.host.after()
		return err
	}}
}
