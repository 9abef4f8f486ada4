package zookeeper

import (
	"strings"

	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
)

func attributeOf(s setting.Setting) (daemon.Attribute, bool) {
	if a, known := ofAttributes()[s.Name]; known {
		return daemon.AttributeOf(a), true
	}
	if word, isWord := strings.CutPrefix(s.Name, wordsKey+"="); isWord {
		return daemon.Attribute{Name: "four_letter_words", Unit: func(string) string { return word }}, true
	}
	if s.Kind == setting.OfShell {
		return daemon.Attribute{Name: "shell_lines", Unit: func(string) string { return s.Raw }}, true
	}
	if s.Kind == setting.OfFile && !s.Implied { // lines of a unit are implied
		if !keys().has(s.Name) {
			return daemon.Attribute{Name: "config_lines." + s.Name}, true
		}
		return daemon.Attribute{Name: "config." + s.Name}, true
	}
	return daemon.UsualAttribute(s)
}

// withHeap replaces the command of clusterform's unit by the only setting that it has.
func withHeap(list setting.List) setting.List {
	command, _ := list.Last("ExecStart")
	for word := range strings.FieldsSeq(command.Value) {
		if strings.HasPrefix(word, setting.Heap) {
			rest := list.Without(func(s setting.Setting) bool { return s.Name == command.Name })
			return append(rest, setting.Java(word)...)
		}
	}
	return list
}
