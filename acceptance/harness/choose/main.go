// Choose prints the acceptance suites of one run of acceptance/check, with the reason for each:
//
//	choose [-base COMMIT] [-rotation SHARD]   the core, a shard in rotation, and suites by change
//	choose -shard SHARD                       one shard, or "all"
//	choose -list                              the names of the shards, as JSON
//
// With -o FILE it also writes a line for each call of go test: the package, the number of tests,
// their pattern, the last moment to begin (0 for any), and the turns.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/shards"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	base := flag.String("base", "", "the `commit` to compare with")
	rotation := flag.String("rotation", "", "the `shard` in rotation")
	shard := flag.String("shard", "", "run only this `shard`, or all")
	list := flag.Bool("list", false, "print the names of the shards")
	began := flag.Int64("began", time.Now().Unix(), "when the run began, in `seconds` since 1970")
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
	var chosen, left []shards.Choice
	if *shard == "" {
		if chosen, left, err = landing(table, *base, *rotation); err != nil {
			return err
		}
	} else {
		for _, name := range table.Shards() {
			if *shard == name || *shard == "all" {
				chosen = append(chosen, table.Shard(name, shards.Required)...)
			}
		}
		if len(chosen) == 0 {
			return fmt.Errorf("unknown shard %q; the shards are %s", *shard, strings.Join(table.Shards(), ", "))
		}
	}
	showChosen(chosen)
	showLeft(table, left)
	if *out == "" {
		return nil
	}
	var calls strings.Builder
	for _, b := range shards.Schedule(chosen, time.Unix(*began, 0).Add(shards.Deadline)) {
		fmt.Fprintf(&calls, "%s %d %s %d %s\n",
			b.Package, len(b.Tests), strings.Join(b.Tests, "|"), max(b.Latest.Unix(), 0), b.Turns)
	}
	return os.WriteFile(*out, []byte(calls.String()), 0o644)
}

// landing chooses the suites for the checkout in the current directory.
func landing(table shards.Table, base, rotation string) (chosen, left []shards.Choice, err error) {
	tests, err := shards.Tests(".")
	if err != nil {
		return nil, nil, err
	}
	checkout, changes := shards.Checkout("."), table.Everything()
	table.CoverOwnFiles(tests)
	if base == "" {
		base = checkout.Base()
	}
	if base == "" {
		fmt.Println("The history doesn't show what changed, so everything counts as changed.")
	} else {
		if changes, err = checkout.Changes(base); err != nil {
			return nil, nil, err
		}
		fmt.Printf("%d files changed since %.12s.\n", len(changes), base)
	}
	rotating := table.Rotating()
	if rotation == "" {
		rotation = rotating[checkout.Turn()%len(rotating)]
	} else if !slices.Contains(rotating, rotation) {
		return nil, nil, fmt.Errorf("shard %q isn't in the rotation: %s", rotation, strings.Join(rotating, ", "))
	}
	fmt.Printf("Shard %s has its turn in the rotation (%s).\n", rotation, strings.Join(rotating, ", "))
	chosen, left = table.Choose(rotation, changes)
	return chosen, left, nil
}

func showLeft(table shards.Table, left []shards.Choice) {
	if len(left) == 0 {
		return
	}
	fmt.Println("\nThese also cover the change, but exceed the budget (sh acceptance/check shard N):")
	names := map[string][]string{}
	for _, c := range left {
		names[c.Shard] = append(names[c.Shard], c.Name)
	}
	for _, shard := range table.Shards() {
		if len(names[shard]) > 0 {
			fmt.Printf("  shard %s: %s\n", shard, strings.Join(names[shard], " "))
		}
	}
}

func showChosen(choices []shards.Choice) {
	fmt.Printf("\nChosen, about %.0f minutes with empty caches:\n", shards.Estimate(choices).Minutes())
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	for _, c := range choices {
		why := "shard " + c.Shard
		if c.Why != "" {
			why += ", " + c.Why
		}
		fmt.Fprintf(w, "  %s\t%s\t%.1f min\t%s\n", c.Package, c.Name, c.Takes.Minutes(), why)
	}
	w.Flush()
}
