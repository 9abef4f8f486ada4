package zookeeper

import (
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/steps"
)

var (
	unitHeap = lazy.Compile(`-Xmx\d+m`)
	// agent matches the options that Java must not get twice.
	agent = lazy.Compile(`^-(javaagent|agentlib|agentpath|Xrun)`)
	// setsJava matches lines that may set options. The process has their result.
	setsJava = lazy.Compile(`JAVA_OPTS|JVMFLAGS|(^|\s)(\.|source)\s`)
)

// startOf sets the arguments that say how a server starts: the options of its process, and the other
// content of the file that clusterform would replace. It returns notes.
func (o server) startOf(b *providers.Body, file string) (notes []string) {
	have, _ := configuration(file).In(o.facts)
	written := setting.Shell(string(have.Content))
	started := daemon.StartedIn(packaged.startOfServer().Query(""), o.facts)
	options, _, runs := setting.JavaCommand(started.Args)
	if !runs {
		unit, _ := configuration(unitPath).In(o.facts)
		heap := setting.Java(unitHeap.FindAllString(string(unit.Content), 1)...)
		options = slices.Concat(heap, written.Of(setting.OfJava))
	}
	if started.Asked && !runs {
		notes = append(notes, "No process on "+o.host+" runs with "+confDir+"/zoo.cfg. This block has the settings "+
			"of the files: compare them with the server.")
	}
	if sys, _ := (steps.System{}).In(o.facts); runs && !options.Has(setting.Heap) {
		options = append(options, setting.DefaultHeap(options, sys.MemTotal))
		notes = append(notes, "The server runs without -Xmx. heap is Java's default on "+o.host+".")
	}
	at := o.host + ":" + file
	stays := started.Mentioned(func(path string) bool { return path != file })
	var java setting.List
	for _, s := range options {
		switch {
		case s.Name == setting.Heap:
			b.SetText("heap", providers.Megabytes(float64(number(s.Value))), at)
		case isScripted(s), splits(s.Raw):
		case agent.MatchString(s.Raw) && stays(s) && !written.Contains(s):
			notes = append(notes, s.Text+" comes from a file that clusterform leaves alone. New hosts don't get it.")
		default:
			java = append(java, s)
		}
	}
	java = append(java, providers.Filter(written.Of(setting.OfJava), isScripted)...)
	setRaw(b, "java_options", java, at)
	shellOf(b, written, at)
	return notes
}

// shellOf carries along the variables and commands of a file.
func shellOf(b *providers.Body, written setting.List, at string) {
	variables := map[string]string{}
	var lines setting.List
	for _, s := range written {
		switch {
		case s.Kind == setting.OfEnv && !s.AnyValue:
			variables[s.Name] = s.Value
		case s.Kind == setting.OfJava, setsJava.MatchString(s.Raw):
		case s.Raw != ownClassPath && s.Raw != ownClassPath+netty:
			lines = append(lines, s)
		}
	}
	b.SetSecrets("env", variables, at, func(name, value string) bool {
		return setting.Variable(name, value).LikelySecret()
	})
	setRaw(b, "shell_lines", lines, at)
}

// setRaw sets a list to settings as they were written.
func setRaw(b *providers.Body, name string, list setting.List, at string) {
	var values []cty.Value
	for _, s := range list {
		v := cty.StringVal(strings.TrimSpace(s.Raw))
		if s.LikelySecret() {
			v = v.Mark(providers.SensitiveMark)
		}
		values = append(values, v)
	}
	if len(values) > 0 {
		b.Set(name, cty.TupleVal(values), at)
	}
}
