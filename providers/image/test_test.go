package image

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers"
)

func TestInvalidTests(t *testing.T) {
	w := world(t, "app")
	command, args := given(Command{Line: "true"}), given(providers.StringList{"a"})
	for want, test := range map[string]testBlock{
		"command and args are mutually": {Command: command, Args: args},
		"Name a program":                {Command: given(Command{Args: []string{}})},
		"Write the port in url":         {Port: given(80), URL: given("http://localhost/")},
		"70000 isn't a port":            {Port: given(70000)},
		"reads no answer":               {Port: given(80), Contains: given("ok")},
		"set port instead":              {URL: given("https://localhost/")},
		"Expected a URL":                {URL: given("/health")},
		"absolute paths":                {Tmpfs: args},
	} {
		_, ds := attached(t, w, func(b *imageBlock) { b.Tests = []testBlock{test} })
		if !ds.HasErrors() || !strings.Contains(ds.Error(), want) {
			t.Errorf("want %q, got %v", want, ds)
		}
	}
}
