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
)

// DownOptions says where a lab is and what goes with it.
type DownOptions struct {
	// Dir is the lab's directory; the default is where it runs, or DefaultRoot/NAME.
	Dir string
	// Cache is the directory of the bases; the default is DefaultCache.
	Cache string
	// Purge deletes the cache of bases too.
	Purge bool
}

// Down removes a lab and everything it put on the machine, whether it is complete, half-made or
// doesn't exist. It kills hosts without shutting them down, and keeps nothing of them.
func Down(ctx context.Context, name string, o DownOptions, events func(Event)) error {
	if ds := checkName(name); ds.HasErrors() {
		return ds
	}
	facts := lookAtMachine("/", []driver{containers{}})
	facts.Missing, facts.Overlay, facts.Groups = nil, false, true // missing tools can't have created anything
	if ds := judge(facts); ds.HasErrors() {
		return ds
	}
	note := reporter(events)
	lock, err := labLock(ctx, name, func() { note("", "note", "waiting for another run that works on this lab") })
	if err != nil {
		return err
	}
	names, err := List()
	if err != nil {
		lock.release()
		return err
	}
	o = o.complete(name)
	if err := dismantle(ctx, name, o, note); err != nil {
		lock.release()
		return err
	}
	err = lock.remove()
	os.Remove(runDir) // fails while another lab runs
	switch {
	case err != nil:
		return err
	case slices.Contains(names, name):
		note("", "down", "lab "+name+" is gone")
	case len(names) == 0:
		note("", "down", "there was no lab "+name+", nor any other")
	default:
		note("", "down", "there was no lab "+name+"; there are: "+strings.Join(names, ", "))
	}
	return nil
}

func (o DownOptions) complete(name string) DownOptions {
	var known labEntry
	if rec, err := readRecord(); err == nil {
		known = rec.Labs[name]
	}
	if o.Dir == "" {
		o.Dir = cmp.Or(known.Dir, filepath.Join(DefaultRoot, name))
	}
	if o.Cache == "" {
		o.Cache = cmp.Or(known.Cache, DefaultCache)
		if s, err := Load(o.Dir); err == nil {
			o.Cache = s.Cache
		}
	}
	return o
}

func dismantle(ctx context.Context, name string, o DownOptions, note func(host, stage, detail string)) error {
	if err := end(ctx, "lab "+name, func() ([]int, bool, error) { return labProcesses(name, o.Dir) }); err != nil {
		return err
	}
	note("", "down", "all processes ended")
	// Delete the state first: hosts without a state mark an interrupted removal, which Up
	// finishes instead of repairing the hosts.
	if err := removeIfThere(stateFile(o.Dir)); err != nil {
		return err
	}
	err := errors.Join(
		unmountBelow(o.Dir),
		removeLinks(ctx, name),
		removeNspawnTraces(machinePrefix(name)+"*"),
		removeGroups(labGroups(name)),
	)
	if installed("iptables-save") {
		err = errors.Join(err, removeRules(ctx, bridgeName(name)))
	}
	if err != nil {
		return err
	}
	for _, g := range labGroups("") {
		os.Remove(g) // the parent of all labs; it fails while another one runs
	}
	weighHosts()
	if err := removeDir(o.Dir); err != nil {
		return err
	}
	if err := errors.Join(dropBase(o.Cache, name), sweepBuilds(o.Cache)); err != nil {
		return err
	}
	if err := leave(ctx, name); err != nil {
		return err
	}
	if o.Purge {
		return purgeCache(ctx, o.Cache)
	}
	return nil
}

// removeDir deletes a lab's directory; any other is left alone.
func removeDir(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, markerName)); err != nil {
		if os.IsNotExist(err) {
			os.Remove(dir) // a run killed before its first file
			return nil
		}
		return err
	}
	if left, err := mountsBelow(dir); err != nil || len(left) > 0 {
		return errors.Join(err, fmt.Errorf("still mounted, so %s is not deleted: %s", dir, strings.Join(left, ", ")))
	}
	// Delete the marker last, so that an interrupted deletion can continue.
	entries, err := os.ReadDir(dir)
	errs := []error{err}
	for _, e := range entries {
		if e.Name() != markerName {
			errs = append(errs, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if filepath.Dir(dir) == DefaultRoot {
		os.Remove(DefaultRoot) // fails while another lab is in it
	}
	return nil
}

// nspawnTraces lists what systemd-nspawn leaves for containers when it is ended;
// the pattern is for their names.
func nspawnTraces(machines string) ([]string, error) {
	return filepath.Glob(filepath.Join(nspawnRun, "*", machines))
}

func removeNspawnTraces(machines string) error {
	traces, err := nspawnTraces(machines)
	errs := []error{err}
	for _, t := range traces {
		errs = append(errs, unmountBelow(t), os.RemoveAll(t))
	}
	return errors.Join(errs...)
}
