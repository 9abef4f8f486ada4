package bake

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/template"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/plan/secret/guess"
)

// readCompose reads the build sections of Compose files, with their extends and includes.
func readCompose(files []string) (*source, diag.List) {
	s := &source{}
	p := &project{source: s, dir: filepath.Dir(files[0]), services: map[string]service{}, secrets: map[string]any{}}
	for _, file := range files {
		if err := p.add(filepath.Base(file), ".", 0); err != nil {
			return nil, unreadable(file, err)
		}
	}
	env, err := readEnv(filepath.Join(filepath.Dir(files[0]), ".env"))
	if err != nil {
		return nil, unreadable(".env", err)
	}
	builds := map[string]any{}
	for name, service := range p.services {
		if service["build"] != nil {
			builds[name] = map[string]any(composeTarget(service, p.secrets))
		}
	}
	s.variables = composeVariables(builds, env)
	s.targets = func(values map[string]any) (map[string]target, diag.List) {
		targets, err := interpolate(builds, func(name string) (string, bool) {
			if value, ok := values[name].(string); ok {
				return value, true
			}
			value, ok := env[name]
			return value, ok
		})
		if err != nil {
			return nil, unreadable(files[0], err)
		}
		return targets, nil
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
	env, err := dotenv.UnmarshalBytesWithLookup(text, nil)
	if err != nil {
		return nil, errors.New("a line isn't of the form NAME=VALUE") // the library's error quotes values
	}
	return env, nil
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

// composeVariables returns the variables of build sections. A value in env is a default, unless it looks like
// a secret. An argument without a value is a variable too.
func composeVariables(builds map[string]any, env map[string]string) (out []variable) {
	all := map[string]variable{}
	for _, build := range builds {
		for name, value := range object(object(build)["args"]) {
			if value == nil {
				all[name] = variable{name: name}
			}
		}
	}
	written := text(builds)
	for name, use := range template.ExtractVariables(builds, nil) {
		emptyDefault := strings.Contains(written, "${"+name+":-}") || strings.Contains(written, "${"+name+"-}")
		required := use.DefaultValue == "" && use.PresenceValue == "" && !emptyDefault
		all[name] = variable{name: name, value: use.DefaultValue, required: required}
	}
	for _, name := range sorted(all) {
		v := all[name]
		if value, ok := env[name]; ok {
			v.value, v.required = value, guess.Setting(name, value)
		}
		out = append(out, v)
	}
	return out
}

// interpolate fills in the variables of build sections.
func interpolate(builds map[string]any, lookup template.Mapping) (targets map[string]target, failed error) {
	targets = map[string]target{}
	for name, build := range builds {
		t := object(mapStrings(build, func(raw string) any {
			filled, err := template.SubstituteWithOptions(raw, lookup, template.WithoutLogging)
			failed = cmp.Or(failed, err)
			return filled
		}))
		for arg, value := range object(t["args"]) {
			if given, ok := lookup(arg); ok && value == nil {
				object(t["args"])[arg] = given
			}
		}
		targets[name] = t
	}
	return targets, failed
}
