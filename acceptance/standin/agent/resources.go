package agent

import (
	"fmt"
	"os"
	"runtime"
	"syscall"

	"github.com/clusterform/clusterform/acceptance/harness/kernel"
	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// resources are those of the flag; cpus, mem, disk and ports that it does not
// name are found on the host (Mesos docs/attributes-resources.md).
func (a *Agent) resources() ([]info.Resource, error) {
	rs, err := info.ParseResources(a.flags.String("resources"), a.flags.String("default_role"))
	if err != nil {
		return nil, err
	}
	work := a.flags.String("work_dir")
	if err := os.MkdirAll(work, 0o755); err != nil {
		return nil, info.Says("Failed to create work directory '%s'", work)
	}
	detect := map[string]func() string{
		"cpus":  func() string { return fmt.Sprint(runtime.NumCPU()) },
		"mem":   autoMemory,
		"disk":  func() string { return autoDisk(work) },
		"ports": func() string { return "[31000-32000]" },
	}
	var out []info.Resource
	for _, name := range []string{"cpus", "mem", "disk", "ports"} {
		found := false
		for _, r := range rs {
			if r.Name == name {
				out, found = append(out, r), true
			}
		}
		if found {
			continue
		}
		auto, err := info.ParseResources(name+":"+detect[name](), a.flags.String("default_role"))
		if err != nil {
			return nil, err
		}
		out = append(out, auto...)
	}
	for _, r := range rs {
		if _, known := detect[r.Name]; !known {
			out = append(out, r)
		}
	}
	return out, nil
}

const (
	mb = 1 << 20
	gb = 1 << 30
)

func autoMemory() string {
	total := kernel.Memory()
	if total >= 2*gb {
		return fmt.Sprint((total - gb) / mb)
	}
	return fmt.Sprint(total / 2 / mb)
}

func autoDisk(work string) string {
	var st syscall.Statfs_t
	if syscall.Statfs(work, &st) != nil {
		return "0"
	}
	total := st.Blocks * uint64(st.Bsize)
	if total >= 10*gb {
		return fmt.Sprint((total - 5*gb) / mb)
	}
	return fmt.Sprint(total / 2 / mb)
}
