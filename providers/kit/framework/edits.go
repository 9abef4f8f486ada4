package framework

import (
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// settings returns those that the attributes of the block stand for, with flags under Marathon's names.
func (s *Software) settings() map[string]providers.Setting {
	return providers.SchemaOf(s.Block).Settings()
}

func (f *Framework) attributeOf(x setting.Setting) (daemon.Attribute, bool) {
	if f.followsMesos(x) {
		return daemon.Attribute{Name: ofMesos(x.Name), Implied: true}, true
	}
	flag := strings.TrimPrefix(x.Name, "--")
	if declared, known := f.settings()[flag]; known {
		return daemon.AttributeOf(declared), true
	}
	usual, known := daemon.UsualAttribute(x)
	if row, _ := f.Table().Lookup(f.Component, flag, f.Version); x.Kind == setting.OfProgram && row.Unit != "" {
		usual.Unit = providers.InUnit(row.Unit)
	}
	return usual, known
}

// followsMesos reports whether a variable comes from the tls block of Mesos.
func (f *Framework) followsMesos(x setting.Setting) bool {
	if _, own := f.variables[x.Name]; own || f.Mesos == nil {
		return false
	}
	variables, _ := f.Mesos.TLS(f.tlsDir(), f.user())
	_, follows := variables[x.Name]
	return follows
}

// ofMesos names a variable or a file that comes from there.
func ofMesos(part string) string { return "tls of mesos: " + strings.TrimPrefix(part, "ssl_") }

// assign sets the flags of the plain attributes of a block.
func (f *Framework) assign(block any) {
	for _, a := range providers.Assignments(block) {
		f.implied["--"+a.Name] = !a.Written
		if row, _ := f.Table().Lookup(f.Component, f.flag(a.Name), f.Version); row.Type == release.Bool {
			f.turn(f.Flags, a.Name, a.Value == "true", f.Version)
		} else {
			f.Flags.Set(a.Name, a.Value)
		}
	}
}

// placeOf says where a block has a setting.
func (s *Software) placeOf(x providers.Setting) string {
	name, _, _ := strings.Cut(x.Attribute, ".")
	if _, isBlock := providers.SchemaOf(s.Block).Blocks[name]; isBlock {
		return "the " + name + " block"
	}
	return name
}
