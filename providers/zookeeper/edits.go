package zookeeper

import (
	"strings"

	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
)

// attributes are those of the block, by the keys of zoo.cfg that they become.
var attributes = map[string]daemon.Attribute{
	"dataDir": {Name: "data_dir"}, "dataLogDir": {Name: "data_log_dir"}, "clientPort": {Name: "client_port"},
	"peer_port": {Name: "peer_port"}, "election_port": {Name: "election_port"},
	"tickTime":  {Name: "tick_time", Unit: daemon.Milliseconds},
	"initLimit": {Name: "init_limit"}, "syncLimit": {Name: "sync_limit"},
	"maxClientCnxns":            {Name: "max_client_connections"},
	"autopurge.snapRetainCount": {Name: "autopurge_retain"}, "autopurge.purgeInterval": {Name: "autopurge_interval"},
	"User": {Name: "user"}, "Group": {Name: "group"},
}

func attributeOf(s setting.Setting) (daemon.Attribute, bool) {
	if a, known := attributes[s.Name]; known {
		return a, true
	}
	if word, isWord := strings.CutPrefix(s.Name, wordsKey+"="); isWord {
		return daemon.Attribute{Name: "four_letter_words", Unit: func(string) string { return word }}, true
	}
	if s.Kind == setting.OfFile && !s.Implied { // lines of a unit are implied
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
