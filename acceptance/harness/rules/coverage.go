package main

import (
	"fmt"
	"go/token"
	"path"
	"slices"
	"strings"

	"golang.org/x/tools/cover"
)

const module = "github.com/clusterform/clusterform/"

// coverage has the blocks that tests ran, by file. It has a key for each file that was measured.
type coverage map[string][]cover.ProfileBlock

func readCoverage(files []string) (coverage, error) {
	ran := coverage{}
	for _, file := range files {
		profiles, err := cover.ParseProfiles(file)
		if err != nil {
			return nil, err
		}
		for _, p := range profiles {
			name := strings.TrimPrefix(p.FileName, module)
			missed := func(b cover.ProfileBlock) bool { return b.Count == 0 }
			ran[name] = append(ran[name], slices.DeleteFunc(p.Blocks, missed)...)
		}
	}
	return ran, nil
}

func (c coverage) reached(at token.Position) bool {
	return slices.ContainsFunc(c[at.Filename], func(b cover.ProfileBlock) bool {
		begun := at.Line > b.StartLine || at.Line == b.StartLine && at.Column >= b.StartCol
		ended := at.Line > b.EndLine || at.Line == b.EndLine && at.Column > b.EndCol
		return begun && !ended
	})
}

// untriggered names the rules of the measured packages whose uses no test reaches.
func (c coverage) untriggered(rules []*rule) (faults []string) {
	measured := map[string]bool{}
	for file := range c {
		measured[path.Dir(file)] = true
	}
	for _, r := range rules {
		if measured[r.dir] && !slices.ContainsFunc(r.uses, c.reached) {
			faults = append(faults, fmt.Sprintf("%s: no test of its package triggers the rule %s", r.at, r.name))
		}
	}
	return faults
}
