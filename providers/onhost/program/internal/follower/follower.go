// Package follower keeps the servers of an HAProxy equal to the ready tasks of routed apps.
//
// A goroutine for each platform reads its apps (platform.go). One loop joins them with the table of
// routes (routes.go) and compares the result with what HAProxy runs (sync.go). No step depends on
// an earlier event, so a lost event or a restart of either program heals itself. Start reading at Run.
//
// names.go gives the name server the same tasks. It imports only the standard library and the packages beside it.
package follower

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/program/internal/haproxy"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// Options say where the follower's files are, and which kinds of platforms it knows.
type Options struct {
	ConfigDir, StateDir, StatusPath string
	Master                          haproxy.Master
	HAProxy                         string // the program, which checks a configuration
	Sources                         map[string]func(feed.Access) (feed.Source, error)
	Log                             *log.Logger
}

// state survives a restart.
type state struct {
	// Answers also has platforms that the settings no longer name, as long as a route does: apply
	// changes the settings first, and the table only when the apps run elsewhere.
	Answers map[string]answer `json:"platforms"`
	Routes  table.Table       `json:"routes"` // of the last valid table
	// InForce has, by name of a declared route, the last back ends that the proxy could reach.
	InForce map[string][]table.Backend `json:"in_force"`
	// Seniors are the apps with labelled routes, oldest first. Plans read them, and they order
	// the apps that have no date.
	Seniors []string `json:"seniors"`
	// Starting holds until a new proxy has had its table and an answer of each platform. It never holds
	// again: a platform that fails must not take all proxies out of their load balancer.
	Starting bool `json:"starting,omitempty"`
	// Names are the declared ones, each with the apps that are in force.
	Names map[string]table.Name `json:"names,omitempty"`
	Uses  table.Uses            `json:"uses,omitempty"`
	// Busy has the listeners that labels ask for, and that another program has or had.
	Busy map[string]busyPort `json:"busy,omitempty"`
}

type follower struct {
	Options
	settings  table.Settings
	platforms []*platform
	state     state
	status    table.Status

	tableRead   time.Time // when the table changed
	tableErr    error
	protections table.Table
	dials       dialer
	checks      checker
	metrics     atomic.Pointer[snapshot]
	written     map[string]string // digests of its files, by path
	refused     refusal
	names       naming
	tallies     map[string]*tally // by name of a route
	counted     string            // the worker whose answers they have
}

// Run follows until the context ends.
func Run(ctx context.Context, o Options) error {
	f := &follower{Options: o, written: map[string]string{}}
	var access []feed.Access
	if err := errors.Join(load(filepath.Join(o.ConfigDir, table.SettingsFile), &f.settings),
		load(filepath.Join(o.ConfigDir, table.PlatformsFile), &access)); err != nil {
		return err
	}
	f.state.Answers = map[string]answer{}
	err := load(filepath.Join(o.StateDir, table.StateFile), &f.state)
	f.state.Starting = f.state.Starting || err != nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		o.Log.Printf("the last known servers are lost: %v", err)
	}

	if f.settings.MetricsPort != 0 {
		server, err := f.serveMetrics()
		if err != nil {
			return err
		}
		defer server.Close()
	}

	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan answer)
	for _, a := range access {
		open := o.Sources[a.Kind]
		if open == nil {
			return fmt.Errorf("%s: platforms of the kind %q aren't supported", a.Name, a.Kind)
		}
		a.Tasks = f.settings.DNS != nil
		source, err := open(a)
		if err != nil {
			return fmt.Errorf("%s: %w", a.Name, err)
		}
		p := &platform{name: a.Name, source: source, again: make(chan struct{}, 1),
			hosts: f.state.Answers[a.Name].Hosts, named: a.Tasks, leaders: f.state.Answers[a.Name].Leaders}
		f.platforms = append(f.platforms, p)
		running.Go(func() { p.watch(ctx) })
		running.Go(func() { p.read(ctx, answers) })
	}
	f.startNames()
	defer f.stopNames()
	f.loop(ctx, answers)
	return nil
}

// tick is the time between two looks at the table, and at whatever the follower waits for.
const tick = 250 * time.Millisecond

func (f *follower) loop(ctx context.Context, answers <-chan answer) {
	ticks := time.NewTicker(tick)
	defer ticks.Stop()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, rereadSignal)
	defer signal.Stop(signals)
	for {
		due := f.readTable() || f.drained() != f.status.Drained
		due = f.readProtections() || due
		due = f.readNames() || due
		select {
		case <-ctx.Done():
			return
		case a := <-answers:
			f.take(a)
		case <-signals:
			f.reread()
			continue
		case <-ticks.C:
			s := f.status
			waits := len(s.Waiting) > 0 || s.Draining > 0 || s.Connections > 0 || s.Error != "" || s.Names.Waiting != ""
			if !due && !waits && time.Since(s.At) < table.Heartbeat {
				continue
			}
		}
		// Without any answer of a platform, HAProxy may still know more than the follower does.
		if !slices.ContainsFunc(f.platforms, func(p *platform) bool { _, ok := f.state.Answers[p.name]; return !ok }) {
			f.sync(ctx)
		}
	}
}

// take keeps the last known apps of a platform that doesn't answer.
func (f *follower) take(a answer) {
	last := f.state.Answers[a.platform]
	switch {
	case a.err == "" && last.err != "":
		f.Log.Printf("%s answers again", a.platform)
	case a.err != "":
		if last.err == "" {
			f.Log.Printf("%s doesn't answer, so its last known servers stay: %s", a.platform, a.err)
		}
		last.err, last.platform = a.err, a.platform
		a = last
	}
	for i, app := range a.Apps { // Marathon drops old versions, which must not make an app younger
		known := f.app(table.Backend{Platform: a.platform, App: app.Name}).Created
		if !known.IsZero() && (app.Created.IsZero() || known.Before(app.Created)) {
			a.Apps[i].Created = known
		}
	}
	f.state.Answers[a.platform] = a
}

// readTable reports whether the table has changed. The routes stay if it is missing or invalid.
func (f *follower) readTable() bool {
	text, err := os.ReadFile(filepath.Join(f.ConfigDir, table.TableFile))
	if f.tableErr = err; err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			f.tableErr = nil
		}
		return false
	}
	digest := table.Digest(text)
	if digest == f.status.Table {
		return false
	}
	var routes table.Table
	f.tableErr = json.Unmarshal(text, &routes)
	for _, r := range routes {
		f.tableErr = errors.Join(f.tableErr, r.Check())
	}
	if f.tableErr != nil {
		return false
	}
	f.state.Routes, f.status.Table, f.tableRead = routes, digest, time.Now()
	f.reread()
	return true
}

// readProtections reports whether they have changed. They stay if their file is missing or invalid.
func (f *follower) readProtections() bool {
	text, err := os.ReadFile(filepath.Join(f.ConfigDir, table.ProtectionsFile))
	var list table.Table
	if err != nil || table.Digest(text) == f.status.Protections || json.Unmarshal(text, &list) != nil {
		return false
	}
	f.protections, f.status.Protections = list, table.Digest(text)
	return true
}

// unread reports whether a platform has never answered.
func (f *follower) unread(p *platform) bool { return f.state.Answers[p.name].Begun.IsZero() }

func (f *follower) reread() {
	for _, p := range f.platforms {
		p.changed()
	}
}

// drained reports whether the host is out of service.
func (f *follower) drained() bool {
	_, err := os.Stat(filepath.Join(f.StateDir, table.DrainedFile))
	return err == nil
}

func load(path string, into any) error {
	text, err := os.ReadFile(path)
	if err == nil {
		if err = json.Unmarshal(text, into); err != nil {
			err = fmt.Errorf("%s: %w", path, err)
		}
	}
	return err
}

// write replaces a file in one step, unless it has this content already. check may refuse the
// temporary file.
func (f *follower) write(path string, content []byte, check func(path string) error) error {
	digest := table.Digest(content)
	if _, err := os.Stat(path); err == nil && f.written[path] == digest {
		return nil
	}
	file, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err = errors.Join(err, file.Sync(), file.Close()); err == nil && check != nil {
		err = check(file.Name())
	}
	if err == nil {
		if err = os.Rename(file.Name(), path); err == nil {
			f.written[path] = digest
		}
	}
	return err
}

// Check fails unless the follower with this status file has its routes in force.
func Check(statusPath string) error {
	var s table.Status
	switch err := load(statusPath, &s); {
	case err != nil:
		return fmt.Errorf("the follower hasn't configured HAProxy yet: %w", err)
	case s.Error != "":
		return errors.New(s.Error)
	case time.Since(s.At) > 12*table.Heartbeat:
		return fmt.Errorf("the follower hangs since %s", s.At.Format(time.RFC3339))
	}
	return nil
}
