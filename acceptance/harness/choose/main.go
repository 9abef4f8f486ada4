// Choose prints acceptance suites, and measures them:
//
//	choose [-base COMMIT]   those that CI runs for the changes since a commit
//	choose -shard A,B       those of shards: numbers, due (those that CI runs), core (those that it always runs) or all
//	choose -list            the numbers of the shards, as JSON
//	choose -time TEST...    runs suites one by one, and writes their minutes into the table
//
// With -o DIR, it also writes three files for .ci/stage. "calls" has a line for each call of go test: the number of
// tests, their pattern, and the packages. "deb" and "conda" list the packages that the suites need.
package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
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
	shard := flag.String("shard", "due", "`shards`, with commas between them: numbers, due, core or all")
	list := flag.Bool("list", false, "print the numbers of the shards")
	timed := flag.Bool("time", false, "run the named suites, and write their minutes")
	out := flag.String("o", "", "write the calls of go test and their tools to this `directory`")
	flag.Parse()
	table, err := shards.Load(".")
	switch {
	case err != nil:
		return err
	case *timed:
		return measure(table, flag.Args())
	case flag.NArg() > 0:
		return fmt.Errorf("unexpected argument %q", flag.Arg(0))
	case *list:
		var numbers []int
		for i := range table.Shards() {
			numbers = append(numbers, i+1)
		}
		return json.NewEncoder(os.Stdout).Encode(numbers)
	}
	var all shards.Table
	for name := range strings.SplitSeq(*shard, ",") {
		suites, err := named(table, name, *base)
		if err != nil {
			return err
		}
		all = append(all, suites...)
	}
	chosen := table.Where(all.Has)
	minutes := chosen.Estimate().Minutes()
	fmt.Printf("Chosen, for about %.0f minutes with empty caches; some run side by side:\n", minutes)
	show(chosen)
	if *out == "" {
		return nil
	}
	return write(*out, chosen)
}

func named(table shards.Table, name, base string) (shards.Table, error) {
	numbered := table.Shards()
	switch number, _ := strconv.Atoi(name); {
	case name == "all":
		return table, nil
	case name == "due":
		return due(table, base)
	case slices.Contains([]string{"core", "first", "short"}, name):
		return table.Where(func(s shards.Suite) bool { return s.Always }), nil
	case number >= 1 && number <= len(numbered):
		return numbered[number-1], nil
	}
	return nil, fmt.Errorf("unknown shard %q; the shards are 1 to %d, due, core and all", name, len(numbered))
}

func due(table shards.Table, base string) (shards.Table, error) {
	tests, err := shards.Tests(".")
	if err != nil {
		return nil, err
	}
	table.CoverOwnFiles(tests)
	change := shards.Change{Turn: checkout.Turn()}
	if base = cmp.Or(base, checkout.Base()); base == "" {
		fmt.Println("The history doesn't show what changed, so the suites take turns.")
	} else if change, err = checkout.Since(base); err != nil {
		return nil, err
	} else {
		fmt.Printf("Files changed since %.12s: %d\n", base, len(change.Changed))
	}
	chosen, leftOut := table.Due(change, shards.Budget)
	if len(leftOut) > 0 {
		fmt.Println("These suites cover the change too, but CI has no time for them:")
		show(leftOut)
	}
	return chosen, nil
}

func show(suites shards.Table) {
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	for _, s := range suites {
		fmt.Fprintf(w, "  %s\t%s\t%.1f min\n", s.Package, s.Name, s.Takes.Minutes())
	}
	w.Flush()
}

func write(dir string, chosen shards.Table) (err error) {
	files := map[string][]string{"deb": chosen.Tools("deb"), "conda": chosen.Tools("conda"), "calls": nil}
	for _, b := range chosen.Batches() {
		// Packages start in this order, and the longest suite must not wait in the queue.
		slices.SortStableFunc(b, func(x, y shards.Suite) int { return cmp.Compare(y.Takes, x.Takes) })
		call := fmt.Sprintf("%d %s ./%s", len(b), strings.Join(b.Names(), "|"), strings.Join(b.Packages(), " ./"))
		files["calls"] = append(files["calls"], call)
	}
	for name, lines := range files {
		text := strings.Join(append(lines, ""), "\n")
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return err
}
