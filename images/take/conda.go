package take

import (
	"encoding/json"
	"path"
	"strings"

	"github.com/clusterform/clusterform/images/minimal"
)

// condaPrefix begins the names of conda's packages, since many also exist in the distribution.
const condaPrefix = "conda/"

// forBuilds are the parts of conda's packages that Debian has in packages of their own, or doesn't ship.
var forBuilds = []string{"/{include,man,compiler_compat}", "/share/{doc,info,locale,man}", "/lib/{cmake,pkgconfig}",
	"/lib/*.a", "/**/__pycache__"}

// readPackages reads the database of the distribution, and those of the environments of conda that are in /opt, in
// PATH, or have a named program.
func (s *selection) readPackages() {
	s.packages = s.readDatabase()
	var roots []string
	for _, dir := range dirList(s.stage.Path) {
		roots = appendOnce(roots, path.Dir(dir))
	}
	for _, names := range [][]string{s.request.Programs.List, s.request.start.Programs} {
		for _, name := range names {
			roots = appendOnce(roots, path.Join("/", name, "../.."))
		}
	}
	for _, dir := range s.glob("/opt/*") {
		roots = appendOnce(roots, dir)
	}
	for _, root := range roots {
		s.packages.packages = append(s.packages.packages, s.condaPackages(root)...)
	}
}

// condaPackages reads the records of an environment. Source: conda's PrefixRecord.
func (t *tree) condaPackages(root string) (out []*pkg) {
	dir := t.find(path.Join(root, "conda-meta"))
	if dir == nil {
		return nil
	}
	records := dir.children()
	found := make([]*pkg, len(records))
	inParallel(records, func(i int, n *node) {
		var record struct {
			Name           string
			Files, Depends []string
			RequestedSpec  string   `json:"requested_spec"`
			RequestedSpecs []string `json:"requested_specs"`
		}
		if path.Ext(n.Name) != ".json" || json.Unmarshal([]byte(t.content(n)), &record) != nil {
			return
		}
		requested := strings.TrimPrefix(record.RequestedSpec, "None") != "" || len(record.RequestedSpecs) > 0
		// conda adds pip to every request for Python.
		p := &pkg{name: condaPrefix + record.Name, record: n, automatic: !requested || record.Name == "pip"}
		for _, spec := range record.Depends {
			name, _, _ := strings.Cut(spec, " ")
			p.requires = append(p.requires, condaPrefix+name)
		}
		for _, file := range record.Files {
			if minimal.Covers(forBuilds, "/"+file) {
				p.buildFiles = append(p.buildFiles, path.Join(dir.parent.path, file))
			} else {
				p.files = append(p.files, path.Join(dir.parent.path, file))
			}
		}
		found[i] = p
	})
	for _, p := range found {
		if p != nil {
			out = append(out, p)
		}
	}
	return out
}

func (p *pkg) isConda() bool { return p.record != nil }
