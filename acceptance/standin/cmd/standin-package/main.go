// Command standin-package builds a package of the stand-in core, test doubles of
// Apache Mesos and Marathon, and prints its path.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"

	"github.com/clusterform/clusterform/acceptance/standin"
)

func main() {
	var o standin.Options
	flag.StringVar(&o.Version, "version", "", "version to stand in for (default 1.11.0 of Mesos, 1.10.26 of Marathon)")
	flag.StringVar(&o.Release, "release", "", "release of the package (default as the real ones have it)")
	flag.StringVar(&o.Arch, "arch", "", "architecture as Go names it (default this machine's)")
	flag.StringVar(&o.OutDir, "out", ".", "directory for the package")
	flag.StringVar(&o.BuildOptions, "options", "", "optional parts of Mesos whose flags exist (default USE_SSL_SOCKET,ENABLE_SECCOMP_ISOLATOR)")
	format := flag.String("format", "deb", "deb (laid out like Mesosphere's), clusterd-deb (like ClusterD's), "+
		"rpm (like Apache's) or archive (like a source build); marathon-deb or marathon-rpm")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	build := map[string]func(context.Context, standin.Options) (string, error){
		"deb": standin.BuildDeb, "clusterd-deb": standin.BuildClusterDDeb,
		"rpm": standin.BuildRPM, "archive": standin.BuildArchive,
		"marathon-deb": standin.BuildMarathonDeb, "marathon-rpm": standin.BuildMarathonRPM,
	}[*format]
	if build == nil {
		fmt.Fprintf(os.Stderr, "standin-package: unknown format %q: "+
			"use deb, clusterd-deb, rpm, archive, marathon-deb or marathon-rpm\n", *format)
		os.Exit(2)
	}
	path, err := build(ctx, o)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println(path)
}
