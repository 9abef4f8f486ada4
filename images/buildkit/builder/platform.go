package builder

import (
	"fmt"
	"slices"

	"github.com/containerd/platforms"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
)

// Native is the platform that a builder runs on.
func (c *Conn) Native() ocispecs.Platform {
	return platforms.Normalize(append(c.runs(), platforms.DefaultSpec())[0])
}

// runs are the platforms whose programs the builder can run, its own first.
func (c *Conn) runs() (all []ocispecs.Platform) {
	for _, w := range c.workers {
		all = append(all, w.Platforms...)
	}
	return all
}

// CanRun reports whether the builder can run programs of a platform. A processor also runs older variants.
func (c *Conn) CanRun(p ocispecs.Platform) bool {
	return slices.ContainsFunc(c.runs(), func(have ocispecs.Platform) bool { return platforms.Only(have).Match(p) })
}

// Native is the builder's platform, as far as that is known before it is reached: that of this
// machine, or "" if a builder is named, because that may run anywhere.
func (f *Finder) Native() string {
	if f.Named() || f.Env("DOCKER_HOST") != "" || f.context() != "" || f.chosen() != "" {
		return ""
	}
	own := platforms.DefaultSpec()
	// On other systems than Linux, builders run in a Linux virtual machine.
	return platforms.FormatAll(platforms.Normalize(ocispecs.Platform{OS: "linux", Architecture: own.Architecture, Variant: own.Variant}))
}

// NoEmulation: the builder cannot run programs of a platform.
type NoEmulation struct{ want, have string }

func (e *NoEmulation) Error() string {
	return fmt.Sprintf("The builder can't run programs for %s: it runs on %s, without emulation. Install qemu-user-static with binfmt on its machine (packages qemu-user-static and binfmt-support on Debian), use a builder of that platform, or cross-compile in stages with platform = %q", e.want, e.have, images.Native)
}

// Platforms are the platforms that an image is wanted for.
func (c *Conn) Platforms(r *images.Recipe) ([]ocispecs.Platform, error) {
	if len(r.Platforms) == 0 {
		return []ocispecs.Platform{c.Native()}, nil
	}
	var out []ocispecs.Platform
	for _, text := range r.Platforms {
		p, err := platforms.Parse(text)
		if err != nil {
			return nil, err
		}
		p = platforms.Normalize(p)
		if r.Runs(platforms.FormatAll(p)) && !c.CanRun(p) {
			return nil, &NoEmulation{platforms.FormatAll(p), platforms.FormatAll(c.Native())}
		}
		out = append(out, p)
	}
	return out, nil
}
