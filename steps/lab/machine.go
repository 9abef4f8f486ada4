package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

const (
	runDir    = "/run/clusterform-lab"
	nspawnRun = "/run/systemd/nspawn"
)

// raisedSettings are the kernel settings labs need, with the least value. Half
// of 50 hosts do not boot with the usual 128 inotify instances.
var raisedSettings = []struct {
	Key   string
	Value int
}{
	{"net/ipv4/ip_forward", 1},
	{"fs/inotify/max_user_instances", 8192},
	{"fs/inotify/max_user_watches", 262144},
}

// machineRecord is what all labs of a machine share, and what has to be put
// back when the last one goes. It is written before the machine is changed.
type machineRecord struct {
	// BootID identifies records from before the machine's last start, which are void.
	BootID   string
	Labs     map[string]labEntry
	Settings map[string]setting
	// NspawnDir and NspawnTmpfs say that the directory, and a file system on it,
	// were made by a lab.
	NspawnDir, NspawnTmpfs bool
}

type labEntry struct {
	Dir     string
	Cache   string
	Network netip.Prefix
}

type setting struct{ Before, Ours string }

func bootID() string {
	data, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(data))
}

func recordFile() string { return filepath.Join(runDir, "machine.json") }

// recordDrafts lists temporary files of runs that were killed while they wrote the record.
func recordDrafts() []string {
	drafts, _ := filepath.Glob(filepath.Join(runDir, draftPrefix+"*"))
	return drafts
}

func readRecord() (machineRecord, error) {
	rec := machineRecord{}
	data, err := os.ReadFile(recordFile())
	if err == nil {
		err = json.Unmarshal(data, &rec)
	}
	if err != nil && !os.IsNotExist(err) {
		return rec, fmt.Errorf("reading %s: %w", recordFile(), err)
	}
	if rec.BootID != bootID() {
		rec = machineRecord{BootID: bootID()}
	}
	if rec.Labs == nil {
		rec.Labs = map[string]labEntry{}
	}
	if rec.Settings == nil {
		rec.Settings = map[string]setting{}
	}
	return rec, nil
}

func (rec machineRecord) write() error {
	data, err := json.MarshalIndent(rec, "", "  ")
	if err != nil {
		return err
	}
	return replaceFile(recordFile(), append(data, '\n'), 0o644)
}

// join enters a lab in the machine's record, choosing its network, and gives
// the machine what labs need.
func join(ctx context.Context, s Spec, known netip.Prefix) (netip.Prefix, error) {
	l, err := acquire(ctx, filepath.Join(runDir, "lock"), nil)
	if err != nil {
		return known, err
	}
	defer l.release()
	rec, err := readRecord()
	if err != nil {
		return known, err
	}
	entry, running := rec.Labs[s.Name]
	switch {
	case running && entry.Dir != s.Dir:
		return known, fail("Lab name in use", "A lab named %q already runs in %s. Choose another name, or take that lab down.", s.Name, entry.Dir)
	case running && !known.IsValid():
		known = entry.Network
	}
	if known.IsValid() && s.Network.IsValid() && known != s.Network {
		return known, fail("Network of an existing lab", "Lab %q has the network %s and cannot be moved to %s. Take the lab down first.", s.Name, known, s.Network)
	}
	if !known.IsValid() {
		known = s.Network
	}
	routes, err := machineRoutes(ctx)
	if err != nil {
		return known, err
	}
	for name, e := range rec.Labs { // a lab that is just being made has no route yet
		if name != s.Name {
			routes = append(routes, route{e.Network, bridgeName(name)})
		}
	}
	_, servers := resolvConf(os.ReadFile)
	network, ds := chooseNetwork(known, routes, servers, bridgeName(s.Name))
	if ds.HasErrors() {
		return network, ds
	}
	rec.Labs[s.Name] = labEntry{s.Dir, s.Cache, network}
	return network, rec.prepare()
}

// prepare raises the settings and mounts what systemd-nspawn needs.
func (rec *machineRecord) prepare() error {
	type change struct{ path, value string }
	var changes []change
	for _, r := range raisedSettings {
		path := "/proc/sys/" + r.Key
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		before := strings.TrimSpace(string(data))
		if n, err := strconv.Atoi(before); err != nil || n >= r.Value {
			continue
		}
		ours := strconv.Itoa(r.Value)
		if _, ok := rec.Settings[r.Key]; !ok {
			rec.Settings[r.Key] = setting{before, ours}
		}
		changes = append(changes, change{path, ours})
	}
	_, err := os.Stat(nspawnRun)
	rec.NspawnDir = rec.NspawnDir || os.IsNotExist(err)
	kind, err := fsMagic("/run")
	if err != nil {
		return err
	}
	// systemd-nspawn refuses to share mounts through a directory on a disk.
	mounted, err := isMounted(nspawnRun)
	if err != nil {
		return err
	}
	mount := !mounted && kind != magicTmpfs
	rec.NspawnTmpfs = rec.NspawnTmpfs || mount
	if err := rec.write(); err != nil {
		return err
	}
	for _, c := range changes {
		if err := os.WriteFile(c.path, []byte(c.value), 0o644); err != nil {
			return fmt.Errorf("raising a kernel setting: %w", err)
		}
	}
	if mount {
		if err := os.MkdirAll(nspawnRun, 0o755); err != nil {
			return err
		}
		return mountTmpfs(nspawnRun)
	}
	return nil
}

// leave removes a lab from the record. The last lab to leave restores the machine.
func leave(ctx context.Context, lab string) error {
	l, err := acquire(ctx, filepath.Join(runDir, "lock"), nil)
	if err != nil {
		return err
	}
	rec, err := readRecord()
	if err != nil {
		l.release()
		return err
	}
	delete(rec.Labs, lab)
	var errs []error
	if len(rec.Labs) > 0 {
		errs = append(errs, rec.write())
		l.release()
		return errors.Join(errs...)
	}
	for key, s := range rec.Settings {
		path := "/proc/sys/" + key
		// If the value is no longer ours, somebody else has set it since, so it stays.
		if data, err := os.ReadFile(path); err != nil || strings.TrimSpace(string(data)) != s.Ours {
			continue
		}
		errs = append(errs, os.WriteFile(path, []byte(s.Before), 0o644))
	}
	if rec.NspawnTmpfs {
		errs = append(errs, unmountBelow(nspawnRun))
	}
	if rec.NspawnDir {
		if err := os.Remove(nspawnRun); err != nil && !os.IsNotExist(err) {
			errs = append(errs, err)
		}
	}
	if err := errors.Join(errs...); err != nil {
		errs = []error{err, rec.write()}
		l.release()
		return errors.Join(errs...)
	}
	for _, draft := range recordDrafts() {
		errs = append(errs, os.Remove(draft))
	}
	if err := os.Remove(recordFile()); err != nil && !os.IsNotExist(err) {
		errs = append(errs, err)
	}
	errs = append(errs, l.remove())
	// Fails while another run holds a lock in it, which then removes it itself.
	os.Remove(runDir)
	return errors.Join(errs...)
}

// labLock keeps two runs from working on one lab at a time.
func labLock(ctx context.Context, lab string, waiting func()) (*lock, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, 30*time.Minute, fmt.Errorf("another run has been working on lab %q for half an hour", lab))
	defer cancel()
	return acquire(ctx, filepath.Join(runDir, "lab-"+lab+".lock"), waiting)
}
