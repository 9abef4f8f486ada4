package acceptance

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// ofPlatforms matches the names of Marathon and Metronome, the paths of their APIs, and fields that only
// their definitions have.
var ofPlatforms = regexp.MustCompile(`(?i)marathon|metronome|^/v2/(apps|pods|groups|queue|deployments)|` +
	`^/v[01]/.*jobs|upgradeStrategy|healthChecks|portDefinitions|acceptedResourceRoles|concurrencyPolicy`)

// listsPlatforms are the places that have a row or a reader for each platform.
const listsPlatforms = "providers/all providers/onhost/program providers/onhost/wire/feed acceptance"

// seenOnHosts are the files that recognise these programs on a host, whether they are declared or not.
var seenOnHosts = map[string]string{
	"providers/source/recognise.go":          "adopt finds where their programs came from",
	"providers/app/variables.go":             "apps keep the variables of Marathon on other platforms",
	"providers/app/move/old_hosts.go":        "the resolver of an agent may search the zone of Marathon",
	"providers/kit/minimum/minimum.go":       "the table of versions has a row for each block",
	"providers/linux/users.go":               "a task names its app in its environment",
	"providers/onhost/wire/table/traefik.go": "a label of Traefik has the name of Marathon",
	"providers/mesos/cluster/closed.go":      "the masters know the principals of frameworks in advance",
	"providers/mesos/process/advice.go":      "the package of Marathon reads a file of Mesos",

	"providers/kubernetes/workloads/translate.go": "a CronJob has a concurrencyPolicy too",
}

// Code outside the platforms doesn't depend on them by name. Sentences for people may mention them.
func TestPlatformsStayBehindTheContract(t *testing.T) {
	files, mentions := token.NewFileSet(), map[string]bool{}
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		name := strings.TrimPrefix(filepath.ToSlash(path), "../")
		switch {
		case err != nil:
			return err
		case d.IsDir() && (within(name, platformPackages+" "+listsPlatforms) || d.Name() == "testdata"):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			word := ""
			switch n := n.(type) {
			case *ast.Ident:
				word = n.Name
			case *ast.BasicLit:
				word, _ = strconv.Unquote(n.Value) // "" for numbers
			}
			if !strings.Contains(word, " ") && ofPlatforms.MatchString(word) {
				if mentions[name] = true; seenOnHosts[name] == "" {
					t.Errorf("%s: %s: %s", files.Position(n.Pos()), word, behindContract)
				}
			}
			return true
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for name := range seenOnHosts {
		if !mentions[name] {
			t.Errorf("%s no longer names a platform: remove it from seenOnHosts", name)
		}
	}
}
