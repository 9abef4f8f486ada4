package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
)

// parallelHosts bounds how many hosts are set up at the same time; booting is
// not bounded.
const parallelHosts = 8

// Up makes a lab, or adds what is missing to one that exists: hosts that are new
// in the Spec, and whatever a killed run, a power-off or a restart of the
// machine took away. It returns when every host's SSH server answers.
//
// The State is returned with an error too, once there is one, so that the hosts
// that did come up can be looked at. Events are sent one at a time; nil is
// allowed.
func Up(ctx context.Context, spec Spec, events func(Event)) (*State, error) {
	spec, ds := spec.complete()
	if ds.HasErrors() {
		return nil, ds
	}
	note := reporter(events)
	if s, err := Load(spec.Dir); err == nil {
		if spec.VM && (!s.VM || spec.Image != s.Image) {
			return nil, fail("Hosts of another kind", "The hosts of lab %q are %s, and new ones run like them. Take the lab down first, or choose another name.", spec.Name, driverOf(s.VM, s.Image))
		}
		spec.VM, spec.Image = s.VM, s.Image
	}
	if spec.InstallTools {
		packages, err := installTools(ctx, spec.drivers(), func(names string) { note("", "tools", "installing "+names) })
		if err != nil {
			return nil, err
		}
		if len(packages) > 0 {
			note("", "tools", "installed "+strings.Join(packages, " "))
		}
	}
	if ds := Preflight(spec); ds.HasErrors() {
		return nil, ds
	}
	lock, err := labLock(ctx, spec.Name, func() { note("", "note", "waiting for another run that works on this lab") })
	if err != nil {
		return nil, err
	}
	defer lock.release()
	s, err := prepare(ctx, spec, note)
	if err != nil {
		return s, err
	}
	return s, bootAll(ctx, spec, s, note)
}

// prepare makes everything but the hosts, and enters those in the state before
// any of them exists.
func prepare(ctx context.Context, spec Spec, note func(host, stage, detail string)) (*State, error) {
	if err := claim(spec.Dir); err != nil {
		return nil, err
	}
	s, err := Load(spec.Dir)
	if errors.Is(err, os.ErrNotExist) {
		err = finishRemoval(ctx, spec, note)
	}
	if err != nil {
		return nil, err
	}
	known := spec.Network
	if s != nil {
		known = s.Network
	}
	network, err := join(ctx, spec, known)
	if err != nil {
		return nil, err
	}
	if s == nil {
		s = newState(spec, network)
	}
	addresses, ds := allocate(network, s.Hosts, spec.Hosts)
	if ds = append(ds, s.unable(spec.Hosts)...); ds.HasErrors() {
		return nil, ds
	}
	drivers := spec.drivers()
	if err := drivers[len(drivers)-1].base(ctx, spec, s, func(stage, detail string) { note("", stage, detail) }); err != nil {
		return nil, err
	}
	routes, err := machineRoutes(ctx)
	if err != nil {
		return nil, err
	}
	s.MTU = uplinkMTU(routes)
	s.merge(spec, addresses)
	if err := s.save(); err != nil {
		return nil, err
	}
	note("", "network", fmt.Sprintf("%s on %s", network, s.Bridge))
	return s, ensureBridge(ctx, s)
}

// finishRemoval finishes a Down that was killed. Down deletes the state before any host, and Up
// writes it before any host, so hosts without a state are left from a removal.
func finishRemoval(ctx context.Context, spec Spec, note func(host, stage, detail string)) error {
	if _, err := os.Stat(hostsDir(spec.Dir)); os.IsNotExist(err) {
		return nil
	}
	note("", "note", "removing first what an interrupted removal left")
	if err := dismantle(ctx, spec.Name, DownOptions{Dir: spec.Dir, Cache: spec.Cache}, note); err != nil {
		return err
	}
	return claim(spec.Dir)
}

// claim makes a directory a lab's own, or refuses one that holds other things.
func claim(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	marker := filepath.Join(dir, markerName)
	if len(entries) > 0 && !slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == markerName }) {
		return fail("Directory in use", "%s holds files that are no lab's. A lab deletes its directory when it is taken down, so it needs one of its own.", dir)
	}
	return os.WriteFile(marker, []byte("This directory belongs to a clusterform lab; lab down deletes it.\n"), 0o644)
}

// bootAll sets all hosts up, boots them and waits until they answer.
func bootAll(ctx context.Context, spec Spec, s *State, note func(host, stage, detail string)) error {
	f, err := ensureKeys(ctx, s)
	if err != nil {
		return err
	}
	var servers bool
	f.resolvConf, servers = resolver()
	if !servers {
		note("", "note", "this machine's name servers listen on its loopback only; hosts cannot resolve names outside the lab")
	}
	f.hosts = s.Hosts
	slots := make(chan struct{}, parallelHosts)
	err = eachHost(ctx, s.Hosts, func(h Host) error {
		slots <- struct{}{}
		defer func() { <-slots }()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		booted, err := setUp(ctx, spec, s, h, f)
		if err != nil {
			return fmt.Errorf("host %s: %w", h.Name, err)
		}
		if booted {
			note(h.Name, "boot", h.Address.String())
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := writeAccess(s); err != nil {
		return err
	}
	return eachHost(ctx, s.Hosts, func(h Host) error {
		if err := awaitSSH(ctx, s, h, cmp.Or(spec.BootTimeout, s.driver(h).bootTimeout())); err != nil {
			return err
		}
		note(h.Name, "ready", h.Address.String())
		return s.driver(h).settle(ctx, s, h)
	})
}

// setUp makes one host and boots it; false means that it runs already. A host
// that runs only in part is ended first, as by a power failure.
func setUp(ctx context.Context, spec Spec, s *State, h Host, f furnishing) (bool, error) {
	whole, err := intact(ctx, s, h)
	if err == nil && !whole {
		err = endHost(ctx, s, h.Name)
	}
	if err != nil {
		return false, err
	}
	if err := s.driver(h).disk(ctx, s, h, f); err != nil {
		return false, err
	}
	// Before the network: a relay has a group of the host too.
	if err := ensureKubeletGroups(s.Name, h); err != nil {
		return false, err
	}
	if err := ensureGroups(s.Name, h.Name, s.driver(h).memoryLimit(h)); err != nil {
		return false, err
	}
	if err := ensureNetwork(ctx, s, h, spec.RelayCommand); err != nil || whole {
		return false, err
	}
	return true, boot(s, h)
}

func resolver() (string, bool) {
	text, servers := resolvConf(os.ReadFile)
	return text, len(servers) > 0
}

// eachHost calls do for all hosts at the same time and gathers what failed, in
// the order of the hosts.
func eachHost(ctx context.Context, hosts []Host, do func(Host) error) error {
	errs := make([]error, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() { errs[i] = do(h) })
	}
	wg.Wait()
	return asError(ctx, diag.List(nil), errs...)
}

// reporter stamps events and sends them one at a time.
func reporter(events func(Event)) func(host, stage, detail string) {
	started := time.Now()
	var mu sync.Mutex
	return func(host, stage, detail string) {
		if events == nil {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		events(Event{Host: host, Stage: stage, Detail: detail, Elapsed: time.Since(started)})
	}
}
