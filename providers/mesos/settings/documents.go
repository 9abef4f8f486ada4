package settings

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
)

// documentReaders return the entries of the documents that flags hold or name, by name.
var documentReaders = map[string]func(text []byte) map[string]string{
	"--acls": rulesIn, "--credentials": principalsIn, "--http_credentials": principalsIn, "--modules": modulesIn,
}

// Documents returns the access rules, principals and modules of flags. files are texts by path.
func Documents(flags setting.List, files map[string]string) (out setting.List) {
	for _, flag := range flags {
		read := documentReaders[flag.Name]
		if read == nil {
			continue
		}
		entries := read([]byte(cmp.Or(files[strings.TrimPrefix(flag.Value, "file://")], flag.Value)))
		for _, name := range slices.Sorted(maps.Keys(entries)) {
			text := name + " in " + flag.Name
			out = append(out, setting.Setting{Name: text, Text: text, Value: entries[name], Implied: true})
		}
	}
	return out
}

// rulesIn returns the rules of each action as one entry, because their order matters.
func rulesIn(text []byte) map[string]string {
	var actions map[string]json.RawMessage
	_ = json.Unmarshal(text, &actions) // no daemon runs with an invalid document
	out := map[string]string{}
	for action, raw := range actions {
		var rules []map[string]struct {
			Type   string
			Values []string `json:",omitempty"`
		}
		if json.Unmarshal(raw, &rules) == nil {
			raw, _ = json.Marshal(rules) // was read from JSON
		}
		if value := strings.ReplaceAll(string(raw), `"Type":"SOME"`, `"Type":""`); value != "true" && value != "[]" {
			out[action] = value
		}
	}
	return out
}

// Credential is a principal with its secret, as daemons read it.
type Credential struct{ Principal, Secret string }

// Credentials reads a file of several, in JSON or as lines of two words.
func Credentials(text string) []Credential {
	var file struct{ Credentials []Credential }
	if json.Unmarshal([]byte(text), &file) != nil {
		for line := range strings.Lines(text) {
			if w := strings.Fields(line); len(w) == 2 {
				file.Credentials = append(file.Credentials, Credential{w[0], w[1]})
			}
		}
	}
	return file.Credentials
}

func principalsIn(text []byte) map[string]string {
	out := map[string]string{}
	for _, c := range Credentials(string(text)) {
		out[c.Principal] = ""
	}
	return out
}

func modulesIn(text []byte) map[string]string {
	var file struct {
		Libraries []struct{ Modules []struct{ Name string } }
	}
	_ = json.Unmarshal(text, &file) // no daemon runs with an invalid document
	out := map[string]string{}
	for _, library := range file.Libraries {
		for _, m := range library.Modules {
			out[m.Name] = ""
		}
	}
	return out
}
