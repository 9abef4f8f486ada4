package lab

import (
	"os"
	"path/filepath"
)

// configurationFile names the directory from whose host blocks a lab was made.
const configurationFile = "configuration"

// Dedicate records that the lab stands in for the hosts of the configuration in a directory.
func (s *State) Dedicate(dir string) error {
	return os.WriteFile(filepath.Join(s.Dir, configurationFile), []byte(resolved(dir)), 0o644)
}

// Of returns the lab that is dedicated to a directory, nil if the user can read none.
func Of(dir string) *State {
	names, _ := List() // most machines have no labs
	for _, name := range names {
		if s, err := Find(name); err == nil {
			if text, _ := os.ReadFile(filepath.Join(s.Dir, configurationFile)); string(text) == resolved(dir) {
				return s
			}
		}
	}
	return nil
}

// resolved returns the absolute path of a directory that exists, without links.
func resolved(dir string) string {
	abs, _ := filepath.Abs(dir)
	if target, err := filepath.EvalSymlinks(abs); err == nil {
		return target
	}
	return abs
}
