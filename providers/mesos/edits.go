package mesos

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/mesos/survey"
	"github.com/clusterform/clusterform/steps"
)

// flagAttribute returns the attribute behind a flag, or behind a file of a flag directory such as resources/mem. A flag
// that follows from other settings keeps its name.
func flagAttribute(d *cluster.Daemons, name string) daemon.Attribute {
	flag, item, isItem := strings.Cut(name, "/")
	s, declared := d.Setting(name)
	switch _, given := d.Given[name]; {
	case given:
		return daemon.Attribute{Name: d.Part + ".flags." + name}
	case flag == "resources" && (strings.HasPrefix(item, "mem") || strings.HasPrefix(item, "disk")):
		return daemon.Attribute{Name: d.Part + ".resources." + item, Unit: providers.InMegabytes}
	case isItem:
		return daemon.Attribute{Name: d.Part + "." + flag + "." + item}
	case declared && !s.Implied:
		return daemon.AttributeOf(s)
	}
	return daemon.Attribute{Name: d.Part + " --" + strings.TrimPrefix(name, "?"), Implied: s.Implied}
}

// settingAttribute returns the attribute behind a setting in a file of /etc/default.
func settingAttribute(d *cluster.Daemons, s setting.Setting) (daemon.Attribute, bool) {
	if flag, isFlag := strings.CutPrefix(s.Name, "--"); isFlag {
		return flagAttribute(d, flag), true
	}
	own, declared := d.Setting(s.Name)
	if declared && !own.Implied {
		return daemon.AttributeOf(own), true
	}
	usual, known := daemon.UsualAttribute(s)
	usual.Name, usual.Implied = d.Part+"."+usual.Name, own.Implied
	return usual, known
}

// explainFlags gives a flag directory its words.
func explainFlags(d *cluster.Daemons, r *plan.Resource, own *process.Daemon) {
	begin := func(f plan.Facts) flagChange {
		live, _ := own.ProcessIn(f)
		flags, _ := settings.Running(live)
		return flagChange{d, own.Secret, withItems(flags), withItems(own.Want), f}
	}
	if d.Of == release.Master {
		r.Asks = append(r.Asks, document(cluster.RulesPath)) // for the rules that go with their flag
	}
	r.Words.Explain = func(in plan.Input, delta plan.Delta) ([]plan.Edit, bool) { return begin(in.Facts).edits(delta) }
	r.Words.Undo = func(all []plan.Delta) plan.Explainer {
		return func(in plan.Input, delta plan.Delta) ([]plan.Edit, bool) {
			return begin(in.Facts).undo(own.Dirs[0], delta, all)
		}
	}
}

// flagChange has the flags of a daemon before and after a change, as withItems returns them.
type flagChange struct {
	*cluster.Daemons
	secret          map[string]bool
	running, wanted map[string]string
	facts           plan.Facts
}

// edits explains a delta of the flag directory. Where a flag has no file before or after, the running process tells
// whether its value changes.
func (c flagChange) edits(delta plan.Delta) ([]plan.Edit, bool) {
	name := delta.Field
	if strings.HasPrefix(name, "resources/") && c.hasDisks() { // one flag in JSON replaces these files
		name, delta = "resources", plan.Delta{After: c.wanted["resources"]}
	}
	switch before, runs := c.running[name]; {
	case strings.HasSuffix(name, ".mode"):
		return nil, false
	case name == process.NoLogger:
		off := delta.Before == ""
		return flagAttribute(c.Daemons, name).Edit(strconv.FormatBool(off), strconv.FormatBool(!off)), true
	case (delta.Before == "" || delta.After == "") && c.writes(cmp.Or(delta.After, delta.Before)):
		return nil, true // the file explains it
	case delta.Secret(), delta.Before != "" && delta.After != "":
	case runs && before == c.wanted[name]:
		return nil, true
	case runs && c.wanted[name] != "": // it moves to other files, such as one for each resource
		delta.Before, delta.After = before, c.wanted[name]
	case runs:
		delta.Before = before
	}
	if edits, ok := c.blockEdits(name, delta); ok {
		return edits, true
	}
	edits := flagAttribute(c.Daemons, name).Edit(delta.Before, delta.After)
	for i := range edits {
		if delta.After == "" { // the block has no attribute that is likelier
			edits[i].Field = strings.Replace(edits[i].Field, " --", ".flags.", 1)
		}
		edits[i].Secrecy = plan.Secret.If(settings.Withheld(c.secret[name], delta.Before, delta.After))
	}
	return edits, true
}

func (c flagChange) hasDisks() bool {
	inJSON := strings.HasPrefix(c.running["resources"], "[") || strings.HasPrefix(c.wanted["resources"], "[")
	return inJSON && c.running["resources"] != ""
}

// writes reports whether the value of a flag names a declared file of the daemons.
func (c flagChange) writes(value string) bool {
	return slices.ContainsFunc(c.Files, func(x process.NamedFile) bool {
		return x.File.Path == strings.TrimPrefix(value, "file://")
	})
}

// blockEdits explains a flag that nested blocks stand for.
func (c flagChange) blockEdits(name string, d plan.Delta) ([]plan.Edit, bool) {
	s, declared := c.Setting(name)
	file := strings.TrimPrefix(d.Before, "file://")
	switch {
	case !declared, s.Plain, s.Implied, d.Secret():
		return nil, false
	case name == "resources", name == "domain":
		return readBack(c.Daemons, name, flagValue{text: d.Before}, flagValue{text: d.After})
	case d.After != "" || path.Dir(file) != path.Dir(cluster.RulesPath):
		return nil, false
	case name == "acls" && file == cluster.AgentRulesPath: // the masters' rules have the edit
		return []plan.Edit{{Removes: file}}, true
	}
	have, _ := document(file).In(c.facts)
	edits, ok := readBack(c.Daemons, name, flagValue{d.Before, string(have.Content)}, flagValue{})
	if !ok {
		edits = []plan.Edit{{Field: s.Attribute, Before: "all in " + file, Public: true}}
	}
	return append(edits, plan.Edit{Removes: file}), true
}

// undo explains one of all deltas with which a rollback restores the files of a flag directory.
func (c flagChange) undo(dir string, delta plan.Delta, all []plan.Delta) ([]plan.Edit, bool) {
	c.wanted = map[string]string{}
	var items []string
	for _, d := range all {
		name := strings.TrimPrefix(d.Field, dir+"/")
		_, c.wanted[name], _ = linux.Returning(d, c.facts)
		if item, isItem := strings.CutPrefix(name, "resources/"); isItem && d.After != "" {
			items = append(items, item+":"+d.After)
		}
	}
	c.wanted["resources"] = cmp.Or(strings.Join(items, ";"), c.wanted["resources"])
	now, was, ok := linux.Returning(delta, c.facts)
	name := strings.TrimPrefix(delta.Field, dir+"/")
	if name != process.NoLogger { // its file has only a line break
		now = strings.TrimSpace(now)
	}
	switch {
	case name == "resources" && items != nil:
		return nil, true // its items have the edits
	case !ok, c.hasDisks() && strings.HasPrefix(name, "resources/") && c.wanted["resources"] == "":
		return nil, false
	}
	return c.edits(plan.Delta{Field: name, Before: now, After: strings.TrimSpace(was)})
}

// flagValue is the value of a flag, "" for none, with the content of the file that it names.
type flagValue struct{ text, content string }

// readBack returns the difference between two values of a flag, both read as adopt reads them.
func readBack(d *cluster.Daemons, flag string, before, after flagValue) ([]plan.Edit, bool) {
	was, wasRead := survey.ReadBack(flag, before.text, before.content)
	is, isRead := survey.ReadBack(flag, after.text, after.content)
	schema, prefix := cluster.Schema(d.Of), d.Part+"."
	if flag == "acls" {
		schema, prefix = providers.SchemaOf(&cluster.Block{}), ""
	}
	edits := schema.Edits(prefix, was, is)
	return edits, wasRead && isRead && edits != nil
}

// document asks for a file that a flag names.
func document(path string) steps.File { return steps.File{Path: path, Content: 1 << 20} }

// explainFile gives a file the words of the attribute or the blocks that it is made of.
func explainFile(c *cluster.Cluster, d *cluster.Daemons, r *plan.Resource, file linux.File) {
	name := string(r.Addr[strings.LastIndexByte(string(r.Addr), '.')+1:])
	s, declared := d.Setting(name)
	if !declared || strings.Contains(string(r.Addr), "].cni.") {
		return
	}
	if !d.Flags.Has(name) { // its content is the attribute's value
		r.Words.Explain = func(in plan.Input, delta plan.Delta) ([]plan.Edit, bool) {
			if name == "ssl_key" && delta.Field == "group" && (file.Group != "" || in.Owned != nil) {
				return plan.Edited("tls.key_group", delta.Before, delta.After), true
			}
			return daemon.ExplainFile(s.Attribute)(in, delta)
		}
		r.Words.Undo = plan.Attributes(map[string]string{file.Path: s.Attribute}).Undo
		return
	}
	value := func(content string) flagValue {
		if content == "" {
			return flagValue{}
		}
		return flagValue{"file://" + file.Path, content}
	}
	r.Asks = append(r.Asks, document(file.Path))
	r.Words.Explain = daemon.ExplainContent(func(in plan.Input, _ plan.Delta) ([]plan.Edit, bool) {
		have, _ := document(file.Path).In(in.Facts)
		before, after := string(have.Content), string(file.Content)+file.Secret.Reveal()
		if name == "http_credentials" {
			return principalEdits(c.HTTPPrincipals(), before, after), true
		}
		return readBack(d, name, value(before), value(after))
	})
	r.Words.Undo = plan.Explainer(func(in plan.Input, delta plan.Delta) ([]plan.Edit, bool) {
		now, was, _ := linux.Returning(delta, in.Facts) // two empty texts explain nothing
		return readBack(d, name, value(now), value(was))
	}).Undo
}

// explainEnsemble explains the file with the address in ZooKeeper.
func explainEnsemble(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	return daemon.Attribute{Name: daemon.Ensemble}.Edit(d.Before, d.After), true
}

// principalEdits compares the principals in two files of credentials. Their blocks tell of other secrets.
func principalEdits(attribute, before, after string) []plan.Edit {
	names := func(text string) string {
		principal := func(c settings.Credential) string { return c.Principal }
		return strings.Join(providers.Map(settings.Credentials(text), principal), ", ")
	}
	d := plan.Delta{Field: attribute, Before: names(before), After: names(after)}
	if d.Before == d.After {
		return nil
	}
	return []plan.Edit{{Delta: d, Public: true}}
}

// explainCredentials explains the masters' file by the credential blocks.
func explainCredentials(c *cluster.Cluster, file linux.File) plan.Explainer {
	return daemon.ExplainContent(func(in plan.Input, _ plan.Delta) (edits []plan.Edit, ok bool) {
		have, read := secretsInForce(c).In(in.Facts)
		before, valid := cluster.SecretsIn(have.Content)
		after, _ := cluster.SecretsIn([]byte(file.Secret.Reveal()))
		for _, name := range providers.SortedSet(slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))) {
			switch {
			case before[name] == after[name]:
			case before[name] == "":
				edits = append(edits, plan.Edit{Field: "credential", After: name, Public: true})
			case after[name] == "":
				edits = append(edits, plan.Edit{Field: "credential", Before: name, Public: true})
			default:
				edits = append(edits, plan.Edit{Field: fmt.Sprintf("credential %q.secret", name)})
			}
		}
		return edits, read && valid && !have.Truncated && edits != nil
	})
}

// explainCredential explains the file of an agent.
func explainCredential(d *cluster.Daemons, file linux.File) plan.Explainer {
	var own struct{ Principal string }
	_ = json.Unmarshal([]byte(file.Secret.Reveal()), &own) // clusterform wrote it
	return daemon.ExplainCredential(d.Part+".credential", own.Principal)
}

// withItems returns flags, and each attribute and resource under the name of its file. These two flags are sorted.
func withItems(flags map[string]string) map[string]string {
	all := maps.Collect(maps.All(flags))
	for _, flag := range []string{"attributes", "resources"} {
		if flags[flag] == "" || strings.HasPrefix(flags[flag], "[") {
			continue
		}
		items := providers.SortedSet(strings.Split(flags[flag], ";"))
		all[flag] = strings.Join(items, ";")
		for _, item := range items {
			name, value, _ := strings.Cut(item, ":")
			all[flag+"/"+name] = value
		}
	}
	return all
}
