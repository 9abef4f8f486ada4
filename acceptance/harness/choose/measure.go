package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/shards"
)

// measure runs suites one by one, and writes the time of each into the table.
func measure(table shards.Table, names []string) error {
	for _, name := range names {
		found := table.Where(func(s shards.Suite) bool { return s.Name == name })
		if len(found) == 0 {
			return fmt.Errorf("%s has no row for %s", shards.File, name)
		}
		takes, err := timeOf(found[0])
		if err != nil {
			return err
		}
		fmt.Printf("%s took %s.\n", name, takes.Round(time.Second))
		text, err := os.ReadFile(shards.File)
		if err != nil {
			return err
		}
		if err := os.WriteFile(shards.File, shards.WithMinutes(text, name, takes), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// timeOf goes by the times of events, because the one that go test reports lacks parallel subtests.
func timeOf(s shards.Suite) (time.Duration, error) {
	cmd := exec.Command("go", "test", "-json", "-tags=acceptance", "-count=1", "-timeout=60m", "-run=^"+s.Name+"$",
		"./"+s.Package)
	cmd.Stderr = os.Stderr
	out, _ := cmd.Output() // the events tell
	var began time.Time
	for line := range bytes.Lines(out) {
		var e struct {
			Time                 time.Time
			Action, Test, Output string
		}
		if json.Unmarshal(line, &e) != nil {
			continue
		}
		fmt.Print(e.Output)
		if e.Test == s.Name && e.Action == "run" {
			began = e.Time
		} else if e.Test == s.Name && e.Action == "pass" {
			return e.Time.Sub(began), nil
		}
	}
	return 0, fmt.Errorf("%s didn't pass, so its minutes stay", s.Name)
}
