//go:build acceptance

package suite

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// Want fails unless every pattern is found in the text.
func Want(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile("(?s)" + p).MatchString(text) {
			t.Errorf("%q is not found in:\n%s", p, text)
		}
	}
}

// Eventually waits up to a minute for a condition.
func Eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		if ok() {
			return
		}
	}
	t.Fatalf("waited 1 min for %s", what)
}

// OneLine replaces all white space with single spaces, so that patterns match wrapped text.
func OneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// WantNoSecretIn searches a planted secret in every file below the directories.
func WantNoSecretIn(t *testing.T, planted string, dirs ...string) {
	t.Helper()
	for _, d := range dirs {
		filepath.WalkDir(d, func(p string, e os.DirEntry, err error) error {
			if err != nil || !e.Type().IsRegular() {
				return nil
			}
			if b, err := os.ReadFile(p); err == nil && strings.Contains(string(b), planted) {
				t.Errorf("the planted secret is in %s", p)
			}
			return nil
		})
	}
}

// PlantedSecret is a sensitive value that suites declare, and then search for in outputs and files.
const PlantedSecret = "PLANTED-s3cr3t-0815"
