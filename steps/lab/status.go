package lab

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/agext/levenshtein"
)

// HostStatus is how a host is now.
type HostStatus struct {
	Host
	Running bool  // its supervisor lives: it runs, boots or reboots
	SSH     error // nil when the SSH server answers
}

// Status looks at every host of a lab; one that is off has SSH set.
func Status(ctx context.Context, s *State) ([]HostStatus, error) {
	out := make([]HostStatus, len(s.Hosts))
	errs := make([]error, len(s.Hosts))
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var wg sync.WaitGroup
	for i, h := range s.Hosts {
		wg.Go(func() {
			out[i].Host = h
			out[i].Running, errs[i] = running(s.Dir, h.Name)
			out[i].SSH = greeted(ctx, h)
		})
	}
	wg.Wait()
	return out, errors.Join(errs...)
}

// Find loads a lab by its name, wherever it runs. The diagnostic for a lab that
// does not exist names the ones that do.
func Find(name string) (*State, error) {
	dir := DownOptions{}.complete(name).Dir
	s, err := Load(dir)
	if !errors.Is(err, os.ErrNotExist) {
		return s, err
	}
	names, err := List()
	if err != nil {
		return nil, err
	}
	hint := "No lab runs on this machine."
	if len(names) > 0 {
		hint = "Labs of this machine: " + strings.Join(names, ", ") + "."
	}
	return nil, fail("No such lab", "There is no lab %q in %s. %s", name, dir, hint)
}

// List names the labs of this machine, running or not.
func List() ([]string, error) {
	var names []string
	files, err := filepath.Glob(filepath.Join(DefaultRoot, "*", markerName))
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		names = append(names, filepath.Base(filepath.Dir(f)))
	}
	rec, err := readRecord()
	if err != nil {
		return nil, err
	}
	for name := range rec.Labs {
		names = append(names, name)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// SSH is the command that runs another on a host ("m1" or "ops@m1"), or opens a
// shell there.
func (s *State) SSH(target string, command ...string) ([]string, error) {
	_, host, ok := strings.Cut(target, "@")
	if !ok {
		host = target
	}
	if _, ok := s.Host(host); !ok {
		return nil, s.unknownHost(host)
	}
	argv := []string{"ssh", "-F", s.SSHConfig, target}
	if len(command) > 0 && command[0] != "--" {
		argv = append(argv, "--")
	}
	return append(argv, command...), nil
}

func (s *State) unknownHost(host string) error {
	var names []string
	best, distance := "", 3
	for _, h := range s.Hosts {
		names = append(names, h.Name)
		if d := levenshtein.Distance(host, h.Name, nil); d < distance {
			best, distance = h.Name, d
		}
	}
	hint := fmt.Sprintf("Its hosts are: %s.", strings.Join(names, ", "))
	if best != "" {
		hint = fmt.Sprintf("Did you mean %q?", best)
	}
	return fail("No such host in the lab", "Lab %q has no host %q. %s", s.Name, host, hint)
}

// Addresses maps the lab's hosts to their addresses.
func (s *State) Addresses() map[string]netip.Addr {
	out := map[string]netip.Addr{}
	for _, h := range s.Hosts {
		out[h.Name] = h.Address
	}
	return out
}

// Leftovers lists everything on the machine that belongs to a lab. It searches by name, not by
// the lab's state, and finds nothing after Down. dir "" is the default directory.
func Leftovers(ctx context.Context, name, dir string) ([]string, error) {
	dir = DownOptions{Dir: dir}.complete(name).Dir
	var found []string
	add := func(kind string, items ...string) {
		for _, i := range items {
			found = append(found, kind+" "+i)
		}
	}
	pids, _, e1 := labProcesses(name, dir)
	for _, pid := range pids {
		add("process", fmt.Sprint(pid))
	}
	mounts, e2 := mountsBelow(dir)
	add("mount", mounts...)
	links, e3 := labLinks(name)
	add("network link", links...)
	traces, e4 := nspawnTraces(machinePrefix(name) + "*")
	add("file", traces...)
	for _, g := range labGroups(name) {
		if _, err := os.Stat(g); err == nil {
			add("control group", g)
		}
	}
	builds, e7 := unfinishedBuilds(DownOptions{Dir: dir}.complete(name).Cache)
	add("unfinished base", builds...)
	var e5 error
	if installed("iptables-save") {
		var rules [][]string
		rules, e5 = firewallRules(ctx, bridgeName(name))
		for _, r := range rules {
			add("firewall rule", strings.Join(r, " "))
		}
	}
	if _, err := os.Stat(dir); err == nil {
		add("file", dir)
	}
	rec, e6 := readRecord()
	if _, ok := rec.Labs[name]; ok {
		add("entry", "in "+recordFile())
	}
	if len(rec.Labs) == 0 {
		for key, s := range rec.Settings {
			add("kernel setting", key+", which was "+s.Before)
		}
		add("file", recordDrafts()...)
	}
	lock := filepath.Join(runDir, "lab-"+name+".lock")
	if _, err := os.Stat(lock); err == nil {
		add("file", lock)
	}
	return found, errors.Join(e1, e2, e3, e4, e5, e6, e7)
}
