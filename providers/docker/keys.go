package docker

import (
	"strings"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// keyTypes are keys of daemon.json by the type that dockerd expects: it fails to start with any
// other type, also with a number instead of a string (moby daemon/config/config.go). Other keys are
// passed on as they are.
var keyTypes = []struct {
	is    cty.Type
	what  string
	names string
}{
	{cty.Map(cty.String), "an object of strings", "log-opts"},
	{cty.List(cty.String), "a list of strings", "authorization-plugins dns dns-opts dns-search exec-opts insecure-registries labels registry-mirrors storage-opts"},
	{cty.Bool, "true or false", "debug experimental icc ip-forward ip-masq ip6tables iptables ipv6 live-restore no-new-privileges selinux-enabled tls tlsverify userland-proxy"},
	{cty.Number, "a number", "max-concurrent-downloads max-concurrent-uploads max-download-attempts mtu network-control-plane-mtu shutdown-timeout"},
	{cty.String, "a string", "bip bridge cgroup-parent containerd data-root default-runtime exec-root fixed-cidr fixed-cidr-v6 group log-driver log-level pidfile storage-driver tlscacert tlscert tlskey userns-remap"},
}

// typed converts values to the types that dockerd expects where the meaning is clear: 3
// becomes "3", and "true" becomes true.
func typed(a providers.Attr[cty.Value]) (providers.Attr[cty.Value], diag.List) {
	v, marks := a.V.Unmark()
	if !v.IsKnown() || v.IsNull() || !v.Type().IsObjectType() {
		return a, nil
	}
	var ds diag.List
	members := v.AsValueMap()
	for _, row := range keyTypes {
		for name := range strings.FieldsSeq(row.names) {
			have, set := members[name]
			if !set || have.IsNull() {
				continue
			}
			value, err := convert.Convert(have, row.is)
			if err != nil {
				ds = append(ds, diag.Errorf(a.Item(name), "Wrong type in daemon.json",
					"dockerd doesn't start unless %s is %s.", name, row.what)...)
				continue
			}
			members[name] = value
		}
	}
	if len(members) > 0 {
		a.V = cty.ObjectVal(members).WithMarks(marks)
	}
	return a, ds
}
