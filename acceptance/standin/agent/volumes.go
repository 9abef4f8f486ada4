package agent

import (
	"os"
	"path/filepath"
	"syscall"

	"github.com/clusterform/clusterform/acceptance/standin/wire"
)

func (a *Agent) volumePath(volume string) string {
	return filepath.Join(a.flags.String("work_dir"), "volumes", "roles", volume)
}

// linkVolumes puts the persistent volumes of a task into its sandbox, as the isolator filesystem/posix does.
func (a *Agent) linkVolumes(e *executor, who *syscall.Credential) error {
	for inSandbox, volume := range e.info.Volumes {
		dir := a.volumePath(volume)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		if who != nil {
			if err := os.Chown(dir, int(who.Uid), int(who.Gid)); err != nil {
				return err
			}
		}
		if err := os.Symlink(dir, filepath.Join(e.dir, inSandbox)); err != nil {
			return err
		}
	}
	return nil
}

// destroyVolumes deletes volumes with their data. Like the real agent, it doesn't follow links.
func (a *Agent) destroyVolumes(in wire.Kill) {
	e := a.find(in.Framework, in.Task)
	if e == nil || in.Policy == nil || !in.Policy.DestroyVolumes {
		return
	}
	for _, volume := range e.info.Volumes {
		if err := os.RemoveAll(a.volumePath(volume)); err != nil {
			a.log.Warnf("slave.cpp:4812", "Failed to remove persistent volume '%s': %s", volume, err)
		}
	}
}
