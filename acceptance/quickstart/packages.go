package main

import (
	"context"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"github.com/clusterform/clusterform/acceptance/standin"
)

// The stand-ins are packaged like these two releases of ClusterD.
const firstRelease, nextRelease = "0.8.0", "0.9.0"

// packages are the Debian packages that the quickstart installs.
type packages struct {
	mesos    standin.Package
	upgrade  standin.Package // without a file, there is only one version
	marathon string          // "" for none
	libmesos string          // Apache's Mesos, for the Java bindings that ClusterD lacks

	real, realMarathon bool // they are no stand-ins
	clusterD           bool
}

// choose completes what the flags have set.
func (p *packages) choose(ctx context.Context) (err error) {
	p.real, p.realMarathon = p.mesos.File != "", p.marathon != ""
	p.clusterD = !p.real && p.mesos.Version == ""
	if p.realMarathon {
		if p.marathon, err = filepath.Abs(p.marathon); err != nil {
			return err
		}
	}
	if p.real {
		p.mesos, err = standin.PackageOf(ctx, p.mesos.File, standin.Options{Version: p.mesos.Version})
	}
	return err
}

// hasApp reports whether there is a Marathon: a real Mesos needs a real one.
func (p *packages) hasApp() bool { return !p.real || p.realMarathon }

// buildStandIns writes the packages that the user didn't give into dir.
func (p *packages) buildStandIns(ctx context.Context, dir string) (err error) {
	if p.real {
		return nil
	}
	// This build compiles what the others only link.
	apache, err := standin.PackageOf(ctx, "", standin.Options{Version: p.mesos.Version, OutDir: dir})
	if err != nil {
		return err
	}
	var group errgroup.Group
	if p.mesos = apache; p.clusterD {
		p.libmesos = apache.File
		for release, into := range map[string]*standin.Package{firstRelease: &p.mesos, nextRelease: &p.upgrade} {
			group.Go(func() (err error) {
				into.Version = "1.11.0-" + release
				into.File, err = standin.BuildClusterDDeb(ctx, standin.Options{Release: release, OutDir: dir})
				return err
			})
		}
	}
	if !p.realMarathon {
		group.Go(func() (err error) {
			p.marathon, err = standin.BuildMarathonDeb(ctx, standin.Options{OutDir: dir})
			return err
		})
	}
	return group.Wait()
}

// standIns says which programs aren't real; "" if all are.
func (p *packages) standIns() string {
	const rest = " ZooKeeper, Docker, HAProxy, systemd and sshd are real."
	switch {
	case p.real:
		return ""
	case p.realMarathon:
		return "Mesos is a stand-in here: a test double that is packaged like the real program." + rest
	}
	return "Mesos and Marathon are stand-ins here: test doubles that are packaged like the real programs." + rest
}
