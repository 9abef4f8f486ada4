package follower

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/program/internal/haproxy"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

const configFile = "routes.cfg"

// refusal is a configuration that HAProxy didn't take. It is tried again after a pause.
type refusal struct {
	shape string
	err   error
	at    time.Time
}

// sync makes HAProxy serve what the follower knows, and records that.
func (f *follower) sync(ctx context.Context) {
	last := f.status
	f.status = table.Status{Table: last.Table, Protections: last.Protections, PID: os.Getpid(), Drained: f.drained()}
	c, unusable := f.config()
	f.checks.start()
	err := errors.Join(f.publish(), f.enforce(ctx, c, unusable))
	f.countClients(c.Routes)
	if f.tableErr != nil {
		err = errors.Join(err, fmt.Errorf("the table of routes is unusable, so the previous one stays: %w", f.tableErr))
	}
	used := slices.Concat(f.status.Backends, f.status.Names.Backends)
	maps.DeleteFunc(f.state.Answers, func(name string, _ answer) bool {
		return !slices.ContainsFunc(f.platforms, func(p *platform) bool { return p.name == name }) &&
			!slices.ContainsFunc(used, func(b table.Backend) bool { return b.Platform == name })
	})
	state, _ := json.Marshal(f.state) // it has nothing that JSON can't express
	if err = errors.Join(err, f.write(filepath.Join(f.StateDir, table.StateFile), state, nil)); err != nil {
		f.status.Error = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	for _, p := range f.platforms {
		a := f.state.Answers[p.name]
		f.status.Platforms = append(f.status.Platforms, table.PlatformStatus{Name: p.name, Read: a.Begun, Error: a.err})
	}
	slices.Sort(f.status.Problems)
	f.status.At, f.status.Problems = time.Now(), slices.Compact(f.status.Problems)
	for _, text := range append([]string{f.status.Error}, f.status.Problems...) {
		if text != "" && text != last.Error && !slices.Contains(last.Problems, text) {
			f.Log.Print(text)
		}
	}
	if f.settings.MetricsPort != 0 {
		f.metrics.Store(f.snapshot(c))
	}
	status, _ := json.Marshal(f.status)
	if err := f.write(f.StatusPath, status, nil); err != nil {
		f.Log.Print(err)
	}
}

// config returns what HAProxy must serve. The error is about the proxy's own ports.
func (f *follower) config() (haproxy.Config, error) {
	c := haproxy.Config{Settings: f.settings, Servers: map[string]map[string]int{}, Dir: f.StateDir,
		Handover: f.socket("handover"), Exporter: f.socket("exporter"), Metrics: f.metricsSocket()}
	f.state.Starting = f.state.Starting && (f.status.Table == "" || slices.ContainsFunc(f.platforms, f.unread))
	c.Unready = f.state.Starting || f.status.Drained
	f.status.Unready = c.Unready
	f.certificates(&c)
	probe := f.prober()
	free := f.sparingNeighbours(probe, time.Now())
	c.Routes = f.compile(func(r table.Route) error {
		if r.TLS && c.CertificateList == "" {
			return errors.New("it needs TLS, and the proxy has no certificate")
		}
		return free(r)
	})
	for _, r := range c.Routes {
		if r.Closed {
			continue
		}
		sides, wanted := f.sides(r.Backends), 0
		for _, s := range sides {
			wanted += s.wanted
		}
		servers := weights(sides)
		c.Servers[haproxy.Backend(r)] = servers
		f.status.Routes = append(f.status.Routes, table.RouteStatus{Name: r.Name(), Wanted: wanted, Servers: len(servers)})
	}
	var err error
	for _, port := range c.OwnPorts() {
		if port != c.HTTPSPort || c.CertificateList != "" {
			err = errors.Join(err, probe(table.Route{Listen: port}))
		}
	}
	return c, err
}

// socket returns the path of one that HAProxy listens on.
func (o Options) socket(name string) string {
	return filepath.Join(filepath.Dir(string(o.Master)), name+".sock")
}

// prober returns a function that tries whether HAProxy can listen for a route. One port that it
// can't have would make its start or reload fail for all routes.
func (f *follower) prober() func(table.Route) error {
	var held []int
	if _, err := os.Stat(string(f.Master)); err == nil { // systemd removes it when HAProxy ends
		held = haproxy.Ports(string(f.configText()))
	}
	return func(r table.Route) error {
		if slices.Contains(held, r.Listen) {
			if r.Listen = 0; r.Bind == "" && slices.Contains([]string{"0.0.0.0", "::"}, f.settings.Address) {
				return nil
			}
		}
		l, err := net.Listen("tcp", haproxy.Listener(f.settings, r))
		if err == nil {
			l.Close()
		}
		return err
	}
}

// configText returns the file that HAProxy starts with. There is none at the first start.
func (f *follower) configText() []byte {
	text, _ := os.ReadFile(filepath.Join(f.StateDir, configFile))
	return text
}

// certificates lists the files for HAProxy. The first one is for names that none of them has.
func (f *follower) certificates(c *haproxy.Config) {
	dir, list := filepath.Join(f.ConfigDir, table.CertificatesDir), ""
	entries, _ := os.ReadDir(dir) // a proxy without HTTPS has none
	for _, e := range entries {
		if info, err := os.Stat(filepath.Join(dir, e.Name())); err == nil && e.Name()[0] != '.' {
			c.Certificates += fmt.Sprintln(e.Name(), info.Size(), info.ModTime().UnixNano())
			if strings.HasSuffix(e.Name(), ".pem") {
				list += filepath.Join(dir, e.Name()) + "\n"
			}
		}
	}
	if list == "" {
		return
	}
	// The list of the running configuration must stay as it is until HAProxy has accepted the new one.
	c.CertificateList = filepath.Join(f.StateDir, fmt.Sprintf("certificates-%.8s.list", table.Digest([]byte(list))))
	if err := f.write(c.CertificateList, []byte(list), nil); err != nil {
		f.problem("the list of certificates can't be written: %v", err)
	}
}

// enforce writes the file that HAProxy starts with, and changes its running processes. Servers still
// change if the file can't be written, or if the rest of it is unusable.
func (f *follower) enforce(ctx context.Context, c haproxy.Config, unusable error) error {
	text, shape := c.Text()
	files := c.Files()
	for path, content := range files {
		unusable = errors.Join(unusable, f.write(path, []byte(content), nil))
	}
	if unusable != nil {
		f.refused = refusal{shape, unusable, time.Now()}
	}
	running := ""
	workers, err := f.Master.Workers()
	if err == nil {
		running, err = workers[0].Shape()
	}
	if err != nil { // the file may be why it doesn't start
		return errors.Join(err, f.load(ctx, text, shape, false))
	}
	if running == shape {
		err = f.change(c, workers)
		if failed := f.write(filepath.Join(f.StateDir, configFile), []byte(text), nil); failed != nil {
			return errors.Join(err, failed)
		}
		f.tidy(files)
		return err
	}
	_ = f.change(c, workers) // servers don't wait for the reload, which may fail
	if err := f.load(ctx, text, shape, true); err != nil {
		return err
	}
	if workers, err = f.Master.Workers(); err != nil {
		return err
	}
	return f.change(c, workers)
}

// tidy removes the files that only earlier configurations refer to.
func (f *follower) tidy(used map[string]string) {
	all, _ := filepath.Glob(filepath.Join(f.StateDir, haproxy.FilePattern)) // the pattern is valid
	for _, path := range all {
		if _, needed := used[path]; !needed && os.Remove(path) == nil {
			delete(f.written, path)
		}
	}
}

// load checks and writes a configuration with another shape.
func (f *follower) load(ctx context.Context, text, shape string, reload bool) error {
	if f.refused.shape == shape && time.Since(f.refused.at) < 10*time.Second {
		return f.refused.err
	}
	previous := f.configText()
	err := f.write(filepath.Join(f.StateDir, configFile), []byte(text), func(path string) error {
		out, err := exec.CommandContext(ctx, f.HAProxy, "-c", "-f", path).CombinedOutput()
		if _, alert, found := strings.Cut(string(out), "[ALERT]"); err != nil && found {
			alert, _, _ = strings.Cut(alert, "\n")
			_, alert, _ = strings.Cut(alert, ": ") // after its process id
			return fmt.Errorf("HAProxy refuses the configuration: %s", alert)
		}
		return err
	})
	if err == nil && reload {
		f.Log.Print("reloading HAProxy, because routes, ports or certificates have changed")
		err = f.Master.Reload(ctx, shape)
		if err != nil && ctx.Err() == nil { // the prober takes the ports that HAProxy holds from the file
			err = errors.Join(err, f.write(filepath.Join(f.StateDir, configFile), previous, nil))
		}
	}
	if err != nil {
		f.refused = refusal{shape, err, time.Now()}
	}
	return err
}

// change gives the present worker the servers of the configuration. For a while after a change of the
// table, it counts the connections that all workers have to other servers. On a drained host, it counts all.
func (f *follower) change(c haproxy.Config, workers []haproxy.Worker) error {
	have, err := workers[0].Enforce(c)
	for i, r := range f.status.Routes {
		f.status.Routes[i].Down = 0
		for _, s := range have[haproxy.BackendOf(r.Name)] {
			if s.Down {
				f.status.Routes[i].Down++
			}
		}
	}
	if err == nil {
		f.countAnswers(c.Routes, workers[0].PID, have)
	}
	recent := time.Since(f.tableRead) < time.Duration(c.DrainTimeout)*time.Second
	if !recent && !f.status.Drained {
		return err
	}
	f.status.Draining, f.status.Connections = 0, 0
	for i, w := range workers {
		if i > 0 {
			have, _ = w.Servers() // it may just have ended
		}
		if recent {
			f.status.Draining += c.Draining(have)
		}
		if f.status.Drained {
			f.status.Connections += haproxy.Config{}.Draining(have)
		}
	}
	return err
}
