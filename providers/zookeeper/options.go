package zookeeper

import (
	"maps"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/steps"
)

// startOptions are the raw settings with which a server starts.
type startOptions struct {
	java      []string
	variables map[string]string
	lines     []string
	secret    bool
}

func startOptionsOf(b *Block) startOptions {
	o := startOptions{java: b.JavaOptions.V.Values, variables: b.Environment.V.Values, lines: b.ShellLines.V.Values}
	o.secret = b.JavaOptions.V.Sensitive || b.Environment.V.Sensitive || b.ShellLines.V.Sensitive ||
		slices.ContainsFunc(setting.Shell(o.shell("JAVA_OPTS")), setting.Setting.SecretAsReleased)
	return o
}

// shell returns the options as lines of shell, "" for none. Those for Java are added to a variable.
func (o startOptions) shell(javaVariable string) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(o.variables)) {
		b.WriteString("export " + name + "=" + steps.Quote(o.variables[name]) + "\n")
	}
	for _, line := range o.lines {
		b.WriteString(line + "\n")
	}
	for _, option := range o.java {
		name := javaVariable
		if name == "JVMFLAGS" && listens.MatchString(option) {
			name = "SERVER_JVMFLAGS" // zkCli.sh reads JVMFLAGS too, and would find the port in use
		}
		b.WriteString(name + `="$` + name + ` "` + steps.Quote(option) + "\n")
	}
	return b.String()
}

// listens matches the options that may open a port.
var listens = lazy.Compile(`^-(javaagent|agentlib|Dcom\.sun\.management)`)

// splits reports whether the start scripts would make several options of one.
func splits(option string) bool { return strings.ContainsAny(option, " \t\r\n") }

// checkOptions checks the raw settings. Its messages have no values, which may be secret.
func checkOptions(b *Block) (ds diag.List) {
	for i, option := range b.JavaOptions.V.Values {
		switch {
		case splits(option) || strings.IndexAny(option, "-@") != 0:
			ds = append(ds, diag.Errorf(b.JavaOptions.At, "Invalid Java option", "Option %d must begin with a dash and "+
				"have no spaces, because the start scripts split it. Write each option as its own string.", i+1)...)
		case setting.Java(option).Has(setting.Heap):
			ds = append(ds, diag.Errorf(b.JavaOptions.At, "Option has its own attribute",
				"The size of the heap is set by the attribute heap. Use that.")...)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(b.Environment.V.Values)) {
		switch at := b.Environment.Item(name); {
		case !syntax.ValidName(name):
			ds = append(ds, diag.Errorf(at, "Invalid variable name",
				"Invalid variable name %q: use only letters, digits and underscores.", name)...)
		case setting.HoldsJavaOptions(name):
			ds = append(ds, diag.Errorf(at, "Variable is set elsewhere",
				"%s is set by heap and java_options. Set it there.", name)...)
		}
	}
	script := strings.NewReader(strings.Join(b.ShellLines.V.Values, "\n"))
	if _, err := syntax.NewParser().Parse(script, ""); err != nil {
		ds = append(ds, diag.Errorf(b.ShellLines.At, "Invalid shell",
			"The server would fail to start: %s. Correct the line.", err)...)
	}
	return append(ds, checkConfigLines(b.ConfigLines, b.Config.V.Values)...)
}

func checkConfigLines(lines providers.Attr[providers.TextList], config map[string]string) (ds diag.List) {
	text := strings.Join(lines.V.Values, "\n")
	if continues(text) {
		ds = diag.Errorf(lines.At, "Unfinished line", "The last line ends with a backslash, so it would swallow the "+
			"next line of zoo.cfg. Remove the backslash.")
	}
	for _, key := range slices.Sorted(maps.Keys(keysIn([]byte(text)))) {
		attribute := typedAs(key)
		if _, set := config[key]; set {
			attribute = "config"
		} else if strings.HasPrefix(key, "server.") || key == dynamicFile {
			attribute = "hosts"
		}
		if attribute != "" {
			ds = append(ds, diag.Errorf(lines.At, "Key is set elsewhere",
				"%s is set by the attribute %s. Remove it from config_lines.", key, attribute)...)
		}
	}
	return ds
}
