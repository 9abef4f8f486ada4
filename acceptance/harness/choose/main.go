// Choose prints acceptance suites for acceptance/check:
//
//	choose -shard A,B       those of shards: numbers, first, core, short, due (whose turn it is) or all
//	choose [-base COMMIT]   those that cover the changes since a commit
//	choose -list            the names of the shards, as JSON
//
// With -o FILE, it also writes a line for each call of go test: the number of tests, their pattern,
// and the packages.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strings"
	"text/tabwriter"

	"github.com/clusterform/clusterform/acceptance/harness/shards"
)

const checkout = shards.Checkout(".")

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	base := flag.String("base", "", "the `commit` to compare with")
	shard := flag.String("shard", "", "`shards`, with commas between them: numbers, first, core, short, due or all")
	list := flag.Bool("list", false, "print the names of the shards")
	out := flag.String("o", "", "write the calls of go test to this `file`")
	flag.Parse()
	if flag.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q", flag.Arg(0))
	}
	table, err := shards.Load(".")
	if err != nil {
		return err
	}
	if *list {
		return json.NewEncoder(os.Stdout).Encode(table.Shards())
	}
	var chosen shards.Table
	if *shard == "" {
		chosen, err = covering(table, *base)
	} else {
		chosen, err = named(table, *shard)
	}
	if err != nil {
		return err
	}
	show(chosen)
	if *out == "" {
		return nil
	}
	var calls strings.Builder
	for _, b := range chosen.Batches() {
		fmt.Fprintf(&calls, "%d %s ./%s\n", len(b), strings.Join(b.Names(), "|"), strings.Join(b.Packages(), " ./"))
	}
	return os.WriteFile(*out, []byte(calls.String()), 0o644)
}

func named(table shards.Table, list string) (shards.Table, error) {
	if list == "all" {
		return table, nil
	}
	names := strings.Split(list, ",")
	for i, name := range names {
		if name == "due" {
			rotating := table.Rotating()
			names[i] = rotating[checkout.Turn()%len(rotating)]
			fmt.Printf("Shard %s has its turn in the rotation (%s).\n", names[i], strings.Join(rotating, ", "))
		} else if len(table.Shard(name)) == 0 {
			return nil, fmt.Errorf("unknown shard %q; the shards are %s", name, strings.Join(table.Shards(), ", "))
		}
	}
	return table.Shard(names...), nil
}

func covering(table shards.Table, base string) (shards.Table, error) {
	tests, err := shards.Tests(".")
	if err != nil {
		return nil, err
	}
	table.CoverOwnFiles(tests)
	if base == "" {
		base = checkout.Base()
	}
	if base == "" {
		fmt.Println("The history doesn't show what changed, so everything counts as changed.")
		return table, nil
	}
	changes, err := checkout.Changes(base)
	if err != nil {
		return nil, err
	}
	fmt.Printf("%d files changed since %.12s.\n", len(changes), base)
	return table.Covering(changes), nil
}

func show(chosen shards.Table) {
	fmt.Printf("About %.0f minutes with empty caches:\n", chosen.Estimate().Minutes())
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	for _, s := range chosen {
		fmt.Fprintf(w, "  shard %s\t%s\t%s\t%.1f min\n", s.Shard, s.Package, s.Name, s.Takes.Minutes())
	}
	w.Flush()
}
