package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"

	"github.com/clusterform/clusterform/acceptance/harness"
)

const uploadHCL = `
file "large" {
  on     = host.h1
  path   = "/srv/large"
  source = "large"
}
`

// upload measures an apply that brings one large file to the first host.
func (b *bench) upload(ctx context.Context, runs, megabytes int) error {
	content := make([]byte, megabytes<<20)
	rand.Read(content)
	if err := errors.Join(b.dir.Write("large", string(content)),
		b.dir.Write("bench.cf.hcl", harness.HostsHCL(b.s, "root", false)+uploadHCL)); err != nil {
		return err
	}
	run := func(ctx context.Context, program string, args ...string) error {
		cmd := exec.CommandContext(ctx, program, append([]string{"-F", b.s.SSHConfig}, args...)...)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", program, err, out)
		}
		return nil
	}
	clean := func(ctx context.Context) error {
		return run(ctx, "ssh", "root@h1", "rm -rf /srv/large /var/lib/clusterform")
	}
	scp := func(ctx context.Context) error {
		if err := run(ctx, "scp", filepath.Join(b.dir.Path, "large"), "root@h1:/srv/large"); err != nil {
			return err
		}
		return run(ctx, "ssh", "root@h1", "sha256sum /srv/large && sync /srv/large")
	}
	apply := func(ctx context.Context) error {
		return b.dir.Command(ctx, "apply", "-auto-approve").Run()
	}
	t, err := measure(ctx, runs, contender{"scp, sha256sum and sync", clean, scp}, contender{"apply", clean, apply})
	if err == nil {
		verdict(fmt.Sprintf("apply / scp, %d MB", megabytes), ratio(t[1], t[0]), 1.1, true)
	}
	return err
}
