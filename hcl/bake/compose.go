package bake

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/dotenv"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/limits"
)

// readCompose reads the build sections of Compose files, with their extends and includes.
func readCompose(files []string) (*source, diag.List) {
	s := newSource()
	p := &project{source: s, dir: filepath.Dir(files[0]), services: map[string]service{}, secrets: map[string]any{},
		models: map[string]map[string]any{}}
	for _, file := range files {
		if err := p.add(filepath.Base(file), ".", 0); err != nil {
			return nil, unreadable(file, err)
		}
	}
	env, err := readEnv(filepath.Join(filepath.Dir(files[0]), ".env"))
	if err != nil {
		return nil, unreadable(".env", err)
	}
	builds, usual := map[string]any{}, []string{}
	for name, service := range p.services {
		if service["build"] == nil {
			continue
		}
		builds[name] = map[string]any(composeTarget(service, p.secrets))
		if len(list(service["profiles"])) == 0 {
			usual = append(usual, name)
		}
	}
	if len(usual) > 0 {
		s.groups["default"] = usual
	}
	if err := s.interpolate(builds, env); err != nil {
		return nil, unreadable(files[0], err)
	}
	return s, nil
}

func unreadable(file string, err error) diag.List {
	return diag.Errorf(diag.Range{}, "File cannot be converted", "%s is unreadable: %v.", file, err)
}

func readEnv(file string) (map[string]string, error) {
	text, err := limits.ReadSmall(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	text = codec.Text(text)
	if expandedSize(text) > limits.MostBytes {
		return nil, fmt.Errorf("its variables expand to more than the limit of %d MB", limits.MostBytes>>20)
	}
	env, err := dotenv.UnmarshalBytesWithLookup(text, nil)
	if err != nil {
		return nil, errors.New("a line isn't of the form NAME=VALUE") // the library's error quotes values
	}
	return env, nil
}

var (
	envName      = lazy.Compile(`^\s*(?:export\s+)?([\w.\[\]-]+)\s*[=:]`)
	envReference = lazy.Compile(`\$\{?(\w+)`)
)

// expandedSize returns at least the size of the values of a .env file, or else more than the limit. Each line may
// double it. A line within a quoted value may look like another variable, so it also counts for the variables before.
func expandedSize(text []byte) (total int) {
	sizes, open := map[string]int{}, ""
	for line := range bytes.Lines(text) {
		size := len(line)
		for _, m := range envReference.FindAllSubmatch(line, -1) {
			size += sizes[string(m[1])]
		}
		if total += size; total > limits.MostBytes {
			break
		}
		if open != "" {
			sizes[open] += size
		}
		name := open
		if m := envName.FindSubmatch(line); m != nil {
			name = string(m[1])
			sizes[name] += size
		}
		if quotes := bytes.Count(line, []byte(`"`)) - bytes.Count(line, []byte(`\"`)); quotes%2 == 1 && open == "" {
			open = name
		} else if quotes%2 == 1 {
			open = ""
		}
	}
	return total
}

// composeTarget returns the build section of a service in the terms of a bake file.
func composeTarget(s service, secrets map[string]any) target {
	t := target{}
	for name, value := range object(s["build"]) {
		switch name {
		case "additional_contexts":
			t["contexts"] = value
		case "secrets":
			t["secret"] = composeSecrets(list(value), secrets)
		case "provenance", "sbom":
			t["attest"] = append(list(t["attest"]), composeAttestation(name, value)...)
		default:
			t[strings.ReplaceAll(name, "_", "-")] = value
		}
	}
	t["tags"] = slices.Concat(list(s["image"]), list(t["tags"]))
	if t["platforms"] == nil {
		t["platforms"] = s["platform"]
	}
	return t
}

func composeSecrets(used []any, declared map[string]any) (out []any) {
	for _, use := range used {
		name, isName := use.(string)
		if !isName {
			name = text(object(use)["source"])
		}
		id, secret := cmp.Or(text(object(use)["target"]), name), object(declared[name])
		out = append(out, map[string]any{"id": id, "src": secret["file"], "env": secret["environment"]})
	}
	return out
}

// pairs returns a mapping of Compose, which may be written as a list of NAME=VALUE.
func pairs(v any) map[string]any {
	out := map[string]any{}
	maps.Copy(out, object(v))
	entries, _ := v.([]any)
	for _, entry := range entries {
		name, value, hasValue := strings.Cut(text(entry), "=")
		if out[name] = nil; hasValue {
			out[name] = value
		}
	}
	return out
}

func composeAttestation(kind string, v any) []any {
	switch text(v) {
	case "false":
		return nil
	case "true":
		return []any{"type=" + kind}
	}
	return []any{fmt.Sprintf("type=%s,%s", kind, v)}
}
