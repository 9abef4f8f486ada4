package lab

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const cgroupRoot = "/sys/fs/cgroup"

// cgroupParent is the group all labs are in, below each hierarchy.
const cgroupParent = "clusterform-lab"

// hierarchies lists the control group hierarchies a host needs a group in. With
// version 2 alone it is one; a machine with version 1 has one per controller,
// besides the one systemd keeps its services in. Without a group of its own in
// every one of them, all hosts' systemds would share the machine's.
func hierarchies(root string) []string {
	if _, err := os.Stat(filepath.Join(root, "cgroup.controllers")); err == nil {
		return []string{root}
	}
	var out []string
	for _, c := range []string{"systemd", "unified", "memory", "pids", "cpu", "cpuacct"} {
		dir, err := filepath.EvalSymlinks(filepath.Join(root, c))
		if err != nil || slices.Contains(out, dir) {
			continue
		}
		if _, err := os.Stat(filepath.Join(dir, "cgroup.procs")); err == nil {
			out = append(out, dir)
		}
	}
	return out
}

// unified reports whether the machine has only control groups of version 2.
func unified() bool { return slices.Equal(hierarchies(cgroupRoot), []string{cgroupRoot}) }

// HasCgroup1 reports whether hosts with HostSpec.Kubelet get writable control groups of version 1.
func HasCgroup1() bool { return !unified() }

// ContainersLack says why a container on this machine can't have a version of cgroups with these controllers; "" if it
// can, or the version is 0.
func ContainersLack(version int, controllers []string) string {
	return lacks(cgroupRoot, version, controllers)
}

func lacks(root string, version int, controllers []string) string {
	offered, err := os.ReadFile(filepath.Join(root, "cgroup.controllers"))
	switch {
	case version == 1 && err == nil:
		return "this machine has only cgroups v2"
	case version != 2:
		return ""
	case err != nil: // a controller belongs to one version
		offered, _ = os.ReadFile(filepath.Join(root, "unified", "cgroup.controllers"))
	}
	missing := slices.DeleteFunc(slices.Clone(controllers), func(c string) bool {
		return slices.Contains(strings.Fields(string(offered)), c)
	})
	if len(missing) == 0 {
		return ""
	}
	return "this machine's cgroups v2 lack " + strings.Join(missing, ", ")
}

func labGroups(lab string) []string {
	var out []string
	for _, h := range hierarchies(cgroupRoot) {
		out = append(out, filepath.Join(h, cgroupParent, lab))
	}
	return append(out, kubeletGroups(lab)...)
}

// hostGroups lists the group of a host in each hierarchy. Processes are never in
// it but in groups below: "sup" for the supervisor and one per boot, because
// version 2 forbids processes beside groups that have controllers.
func hostGroups(lab, host string) []string {
	var out []string
	for _, h := range hierarchies(cgroupRoot) {
		out = append(out, filepath.Join(h, cgroupParent, lab, host))
	}
	return append(out, kubeletGroups(lab, host)...)
}

// ensureGroups makes a host's groups and sets its memory limit.
func ensureGroups(lab, host string, memory int64) error {
	limited := false
	for _, g := range hostGroups(lab, host) {
		if err := os.MkdirAll(g, 0o755); err != nil {
			return err
		}
		parent := filepath.Dir(g)
		for _, dir := range []string{filepath.Dir(filepath.Dir(parent)), filepath.Dir(parent), parent, g} {
			// On version 2 controllers are handed down one by one. What the
			// machine does not offer, or keeps in version 1, is refused here and
			// noticed below, where a limit is really needed.
			for _, c := range []string{"+memory", "+pids", "+cpu"} {
				if f, err := os.OpenFile(filepath.Join(dir, "cgroup.subtree_control"), os.O_WRONLY, 0); err == nil {
					f.WriteString(c)
					f.Close()
				}
			}
		}
		if memory == 0 {
			continue
		}
		for _, name := range []string{"memory.max", "memory.limit_in_bytes"} {
			file := filepath.Join(g, name)
			if _, err := os.Stat(file); err != nil {
				continue
			}
			if err := os.WriteFile(file, []byte(strconv.FormatInt(memory, 10)), 0o644); err != nil {
				return fmt.Errorf("limiting the memory of host %s: %w", host, err)
			}
			limited = true
		}
	}
	if memory != 0 && !limited {
		return failHost(host, "No memory controller", "Host %q has a memory limit, but this machine's kernel offers no memory controller to containers. Leave the limit out.", host)
	}
	weighHosts()
	return nil
}

// weighHosts gives each host the CPU weight of a process. By default a group weighs as much as one process, so the
// hosts of all labs together would get no more of a busy machine than one compiler.
func weighHosts() {
	for _, all := range labGroups("") {
		total := 0
		for _, lab := range subgroups(all) {
			hosts := len(subgroups(lab))
			weigh(lab, hosts)
			total += hosts
		}
		weigh(all, total)
	}
}

func subgroups(group string) []string {
	files, _ := filepath.Glob(filepath.Join(group, "*", "cgroup.procs")) // the pattern is valid
	for i, file := range files {
		files[i] = filepath.Dir(file)
	}
	return files
}

// weigh gives a group the CPU weight of so many processes, if its hierarchy has the controller.
func weigh(group string, processes int) {
	processes = min(max(processes, 1), 100) // the range of cpu.weight
	for name, unit := range map[string]int{"cpu.shares": 1024, "cpu.weight": 100} {
		_ = os.WriteFile(filepath.Join(group, name), []byte(strconv.Itoa(processes*unit)), 0o644)
	}
}

// Favour lets a host have the processors before the other hosts of its lab. A proxy under steady load needs that:
// with an equal share of a busy machine, it falls behind until it drops connections.
func Favour(lab, host string) {
	for _, g := range hostGroups(lab, host) {
		weigh(g, 20)
	}
}

// groupProcesses lists the processes in groups and all groups below them.
func groupProcesses(groups []string) ([]int, error) {
	var pids []int
	for _, g := range groups {
		err := filepath.WalkDir(g, func(path string, d fs.DirEntry, err error) error {
			if errors.Is(err, fs.ErrNotExist) || err == nil && !d.IsDir() {
				return nil
			}
			if err != nil {
				return err
			}
			data, err := os.ReadFile(filepath.Join(path, "cgroup.procs"))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				// A threaded group cannot be read; its processes are in its parent.
				return nil
			}
			for f := range strings.FieldsSeq(string(data)) {
				if pid, err := strconv.Atoi(f); err == nil && pid > 1 {
					pids = append(pids, pid)
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	slices.Sort(pids)
	return slices.Compact(pids), nil
}

// removeGroups removes groups without processes and all below them.
func removeGroups(groups []string) error {
	var errs []error
	for _, g := range groups {
		var dirs []string
		err := filepath.WalkDir(g, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.IsDir() {
				dirs = append(dirs, path)
			}
			return nil
		})
		errs = append(errs, err)
		slices.Reverse(dirs)
		for _, d := range dirs {
			if err := os.Remove(d); err != nil && !errors.Is(err, fs.ErrNotExist) {
				errs = append(errs, err)
			}
		}
	}
	return errors.Join(errs...)
}
