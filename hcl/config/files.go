package config

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"sort"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/limits"
)

// Source is where a module is read from.
type Source struct {
	FS fs.FS
	// Dir is the directory as the operating system knows it, "" for a module
	// shipped with the program.
	Dir string
	// Prefix stands before file names in messages: "" for the working
	// directory, "site/" for one below it.
	Prefix string
	// Empty accepts a directory without any file of a configuration.
	Empty bool
}

// The endings of the files this package reads.
const (
	extHCL      = ".cf.hcl"
	extJSON     = ".cf.json"
	extVars     = ".cfvars.hcl"
	extVarsJSON = ".cfvars.json"
)

// IsConfigFile reports whether a file of this name is part of a configuration.
func IsConfigFile(name string) bool {
	return !ignored(name) && (strings.HasSuffix(name, extHCL) || strings.HasSuffix(name, extJSON))
}

// IsVarsFile reports whether a file of this name holds values of variables in one of HCL's syntaxes.
func IsVarsFile(name string) bool {
	return !ignored(name) && (strings.HasSuffix(name, extVars) || strings.HasSuffix(name, extVarsJSON))
}

// IsFormattable reports whether fmt rewrites a file of this name: the native
// syntax only, since JSON has formatters of its own.
func IsFormattable(name string) bool {
	return !ignored(name) && (strings.HasSuffix(name, extHCL) || strings.HasSuffix(name, extVars)) || IsTestFile(name)
}

// ignored are the leftovers of editors and hidden files.
func ignored(name string) bool {
	b := path.Base(filepath.ToSlash(name))
	return strings.HasPrefix(b, ".") || strings.HasSuffix(b, "~") || strings.HasPrefix(b, "#")
}

// autoVars matches the variables files that are read automatically.
var autoVars = lazy.Compile(`^(clusterform|.*\.auto)\.cfvars\.(hcl|json|ya?ml)$`)

// FormatFiles lists the files in dir that fmt rewrites, in order. With recursive, it includes
// those of all directories below, except hidden ones.
func FormatFiles(fsys fs.FS, dir string, recursive bool) ([]string, error) {
	var out []string
	err := fs.WalkDir(fsys, dir, func(p string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && p != dir && (!recursive || ignored(d.Name())):
			return fs.SkipDir
		case !d.IsDir() && IsFormattable(d.Name()):
			out = append(out, p)
		}
		return nil
	})
	sort.Strings(out)
	return out, err
}

// listing has the files of a directory, by their purpose.
type listing struct {
	config []string
	auto   []string // clusterform.cfvars.* first, then *.auto.cfvars.*, by name
	other  []string // files that were perhaps meant to be read
	// foreign are variables files that Terraform reads automatically, in a directory without a
	// Terraform configuration.
	foreign []string
}

func list(src Source) (listing, diag.List) {
	var l listing
	entries, err := fs.ReadDir(src.FS, ".")
	if err != nil {
		return l, diag.List{{Summary: "Directory cannot be read", Detail: dirDetail(src, err)}}
	}
	var named, auto []string
	terraform := false
	for _, e := range entries {
		switch n := e.Name(); {
		case e.IsDir() || ignored(n) || IsTestFile(n):
		case IsConfigFile(n):
			l.config = append(l.config, n)
		case autoVars.MatchString(n) && !strings.Contains(n, ".auto."):
			named = append(named, n)
		case autoVars.MatchString(n):
			auto = append(auto, n)
		case foreignVars.MatchString(n):
			l.foreign = append(l.foreign, n)
		case strings.HasSuffix(n, ".tf") || strings.HasSuffix(n, ".hcl") && !IsVarsFile(n):
			l.other, terraform = append(l.other, n), terraform || strings.HasSuffix(n, ".tf")
		}
	}
	if terraform {
		l.foreign = nil
	}
	l.auto = append(named, auto...)
	return l, nil
}

var foreignVars = lazy.Compile(`^(terraform|.+\.auto)\.tfvars(\.json)?$`)

// unreadVars warns of variables files that are not read under their names.
func unreadVars(src Source, l listing) diag.List {
	var ds diag.List
	for _, n := range l.foreign {
		now := strings.Replace(strings.Replace(n, "terraform.", "clusterform.", 1), ".tfvars", ".cfvars", 1)
		if !strings.HasSuffix(now, ".json") {
			now += ".hcl"
		}
		ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Summary: "Variables file is ignored",
			Detail: "Terraform would read " + src.Prefix + n + ", but clusterform doesn't. Rename it to " + now + "."})
	}
	return ds
}

// unreadBlocks warns of files that have blocks of the language, but aren't read under their names. Other programs have
// files of HCL too.
func unreadBlocks(src Source, l listing, kinds Kinds) (ds diag.List) {
	for _, name := range l.other {
		text, _ := limits.ReadFile(src.FS, name) // nothing reads it anyway
		isOurs := func(m [][]byte) bool {
			_, known := kinds[string(m[1])]
			return known
		}
		matches := blockHeader.FindAllSubmatch(text, -1)
		isCore := func(m [][]byte) bool {
			return slices.ContainsFunc(Core(), func(c CoreBlock) bool { return c.Type == string(m[1]) })
		}
		foreign := slices.ContainsFunc(matches, func(m [][]byte) bool { return !isOurs(m) && !isCore(m) })
		if stem, isHCL := strings.CutSuffix(name, ".hcl"); isHCL && matches != nil && !foreign {
			ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Summary: "File is ignored",
				Detail: fmt.Sprintf("clusterform reads only *%s files. To use the blocks in %s, rename it to %s.",
					extHCL, src.Prefix+name, stem+extHCL)})
		}
	}
	return ds
}

// blockHeader matches the start of a block at the top of a formatted file.
var blockHeader = lazy.Compile(`(?m)^(\w+)(?: +"[^"\n]*")* *\{`)

// directory names a source's directory: a lone dot would not tell a reader where
// they are.
func directory(src Source) string {
	if src.Dir == "" {
		return src.Prefix
	}
	if abs, err := filepath.Abs(src.Dir); err == nil && filepath.Clean(src.Dir) == "." {
		return abs
	}
	return src.Dir
}

// Found reports whether a directory holds files of a configuration.
func Found(fsys fs.FS) bool {
	l, ds := list(Source{FS: fsys})
	return !ds.HasErrors() && len(l.config) > 0
}

func dirDetail(src Source, err error) string {
	dir := directory(src)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "The directory " + dir + " doesn't exist. Give the directory that contains the *.cf.hcl files, or run clusterform in it."
	case errors.Is(err, fs.ErrPermission):
		return "The directory " + dir + " isn't readable by this user."
	}
	if pe, ok := errors.AsType[*fs.PathError](err); ok {
		err = pe.Err
	}
	return "The directory " + dir + " cannot be read: " + err.Error() + ". Give the directory that contains the *.cf.hcl files, not a single file."
}

// configurationsBelow are directories, at most two levels down, that hold files of
// a configuration: a few of them, as the user would write them.
func configurationsBelow(src Source) []string {
	const most = 5
	var out []string
	for _, pattern := range []string{"*/*" + extHCL, "*/*" + extJSON, "*/*/*" + extHCL, "*/*/*" + extJSON} {
		files, _ := fs.Glob(src.FS, pattern) // fails only for a bad pattern
		for _, f := range files {
			dir := src.Prefix + path.Dir(f)
			if IsConfigFile(f) && !strings.HasPrefix(path.Dir(f), ".") && !strings.Contains(f, "/.") && !slices.Contains(out, dir) {
				out = append(out, dir)
			}
		}
	}
	sort.Strings(out)
	return out[:min(len(out), most)]
}

// and lists words.
func and(words []string) string {
	if len(words) == 1 {
		return words[0]
	}
	return strings.Join(words[:len(words)-1], ", ") + " and " + words[len(words)-1]
}

// dockerFile returns the bake file, Compose file or Dockerfile of a directory, "" if it has none.
func dockerFile(src Source) string {
	for _, name := range []string{"docker-bake.hcl", "docker-bake.json", "compose.yaml", "compose.yml",
		"docker-compose.yaml", "docker-compose.yml", "Dockerfile", "Containerfile"} {
		if _, err := fs.Stat(src.FS, name); err == nil {
			return src.Prefix + name
		}
	}
	return ""
}

func noFiles(src Source, l listing) diag.List {
	d := "The directory " + directory(src) + " contains no *.cf.hcl or *.cf.json files, so there is nothing to do."
	if file := dockerFile(src); file != "" && configurationsBelow(src) == nil {
		d += " To write image blocks for the builds in " + file + ", run: clusterform init -from=" + file
		return diag.List{{Summary: "No configuration files", Detail: strings.TrimSpace(d + " " + src.Prefix)}}
	}
	if len(l.other) > 0 {
		d += " It holds " + strings.Join(l.other, ", ") + ", which clusterform ignores: rename the ones that belong to the configuration, for example to main.cf.hcl."
	}
	switch below := configurationsBelow(src); {
	case len(below) > 0:
		d += " There are configurations in " + and(below) + ": name one of them."
	case len(l.other) == 0:
		d += " Give the directory that contains the configuration, write a main.cf.hcl, " +
			"or start from the recommended cluster: clusterform init -from=production DIR."
	}
	return diag.List{{Summary: "No configuration files", Detail: d}}
}
