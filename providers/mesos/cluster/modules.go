package cluster

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/operator"
)

// moduleBlock is a module of a daemon: a name in a library.
type moduleBlock struct {
	Name       string                            `cf:",label"`
	Range      diag.Range                        `cf:",range"`
	Library    providers.Attr[string]            `cf:"library,required" doc:"path of the library on the hosts"`
	Parameters providers.Attr[map[string]string] `cf:"parameters" doc:"parameters of the module"`
}

// oversubscriptionBlock lets revocable tasks use resources that other tasks leave idle.
type oversubscriptionBlock struct {
	Range      diag.Range             `cf:",range"`
	Estimator  providers.Attr[string] `cf:"resource_estimator,required" sets:"resource_estimator" doc:"the module that estimates idle resources"`
	Controller providers.Attr[string] `cf:"qos_controller" sets:"qos_controller" doc:"the module that revokes resources when the host is overloaded"`
	Interval   providers.Attr[string] `cf:"oversubscribed_resources_interval" sets:"oversubscribed_resources_interval" doc:"how often idle resources are reported to the master; default: 15secs"`
	Correction providers.Attr[string] `cf:"qos_correction_interval_min" sets:"qos_correction_interval_min" doc:"minimum time between two corrections; default: 0secs"`
}

type moduleJSON struct {
	Name       string          `json:"name"`
	Parameters []parameterJSON `json:"parameters,omitempty"`
}

type parameterJSON struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

type libraryJSON struct {
	File    string       `json:"file"`
	Modules []moduleJSON `json:"modules"`
}

// modules writes the file that names libraries and modules, whose libraries must
// be on the hosts.
func (s *settling) modules(blocks []moduleBlock, file string) {
	if len(blocks) == 0 {
		return
	}
	if s.byHand.Has("modules_dir") {
		s.errorf(s.given.Item("modules_dir"), "Modules in two places", "modules_dir and module blocks are mutually exclusive. Keep one of them.")
	}
	var libraries []libraryJSON
	seen := map[string]bool{}
	for _, b := range blocks {
		if seen[b.Name] {
			s.errorf(b.Range, "Module declared twice", "There is another module %q in this block; the daemon would fail to start.", b.Name)
			continue
		}
		seen[b.Name] = true
		if ds := absolute(b.Library); ds.HasErrors() {
			s.add(ds)
			continue
		}
		m := moduleJSON{Name: b.Name}
		for _, k := range slices.Sorted(maps.Keys(b.Parameters.V)) {
			m.Parameters = append(m.Parameters, parameterJSON{k, b.Parameters.V[k]})
		}
		i := slices.IndexFunc(libraries, func(l libraryJSON) bool { return l.File == b.Library.V })
		if i < 0 {
			libraries, i = append(libraries, libraryJSON{File: b.Library.V}), len(libraries)
			s.d.Libraries = append(s.d.Libraries, b.Library.V)
		}
		libraries[i].Modules = append(libraries[i].Modules, m)
	}
	where := "/etc/mesos/" + file
	s.set("modules", "file://"+where, blocks[0].Range)
	s.file("modules", linux.File{Path: where, Content: []byte(operator.Indented(map[string]any{"libraries": libraries}))})
}

func (s *settling) oversubscription(a *agentsBlock) {
	o := a.Oversubscription
	if o == nil {
		return
	}
	loads := func(at providers.Attr[string]) {
		known := a.isolation().Modules
		if !at.Set || has(s.given.V, "modules") || s.byHand.Has("modules_dir") || slices.Contains(known, at.V) {
			return
		}
		s.errorf(at.At, "Module is not loaded", "%q is a module, but these agents have no module block for it: the agent would fail to start.%s", at.V, diag.DidYouMean(at.V, known))
	}
	loads(o.Estimator)
	loads(o.Controller)
	s.plain(o)
	if !o.Controller.Set {
		s.note("without a qos_controller, nothing revokes resources when their owners need them")
	}
}
