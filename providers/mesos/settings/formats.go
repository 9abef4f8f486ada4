package settings

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// formats check flags that are plain text to the flag table, but that daemons parse. A check
// returns what is wrong with a value, as the end of a sentence, or "".
var formats = map[string]func(value string) string{
	"agent_removal_rate_limit":       rateProblem,
	"slave_removal_rate_limit":       rateProblem,
	"weights":                        weightsProblem,
	"rate_limits":                    limitsProblem,
	"authenticators":                 authenticatorsProblem,
	"min_allocatable_resources":      quantitiesProblem,
	"domain":                         domainProblem,
	"default_container_info":         containerInfoProblem,
	"default_container_dns":          dnsProblem,
	"cgroups_net_cls_primary_handle": handleProblem,
	"xfs_project_range":              rangesProblem,
	"container_ports_isolated_range": rangesProblem,
	"advertise_ip":                   addressProblem,
	"advertise_port":                 portProblem,
	"default_role":                   roleProblem,
	"executor_environment_variables": variablesProblem,
}

// formatProblem says as a full sentence what is wrong with the value of a flag that
// the table knows as text or JSON; "" for nothing.
func formatProblem(name, written string) string {
	check, value := formats[strings.ToLower(name)], strings.TrimSpace(written)
	if check == nil || strings.HasPrefix(value, "file://") || strings.HasPrefix(value, "/") {
		return ""
	}
	if p := check(value); p != "" {
		if strings.HasPrefix(codec.UTF8(value), "{") {
			p = cmp.Or(diag.JSONMistake(written), p)
		}
		return fmt.Sprintf("The flag %q %s.", name, p)
	}
	return ""
}

func variablesProblem(v string) string {
	var vars map[string]any
	if json.Unmarshal([]byte(v), &vars) != nil {
		return `must be an object such as {"PATH": "/usr/bin"}`
	}
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		if _, text := vars[name].(string); !text {
			return fmt.Sprintf("accepts only text in quotes, which %s isn't", name)
		}
	}
	return ""
}

func roleProblem(v string) string {
	if !amount.IsRole(v) {
		return "must be the name of a role: " + amount.RoleProblem(v)
	}
	return ""
}

// rateProblem: number/duration (src/master/master.cpp).
func rateProblem(v string) string {
	n, per, ok := strings.Cut(v, "/")
	count, err := strconv.Atoi(n)
	if !ok || err != nil || count < 1 {
		return fmt.Sprintf("must be a rate such as 1/10mins, not %q", v)
	}
	if d, err := release.ParseDuration(per); err != nil || d <= 0 {
		return fmt.Sprintf("must be a rate such as 1/10mins; %q isn't a duration", per)
	}
	return ""
}

func weightsProblem(v string) string {
	for one := range strings.SplitSeq(v, ",") {
		role, weight, ok := strings.Cut(one, "=")
		w, err := strconv.ParseFloat(weight, 64)
		if !ok || role == "" || err != nil || w <= 0 {
			return fmt.Sprintf("must be role=weight pairs such as prod=2,test=0.5 with positive weights; %q isn't one", one)
		}
	}
	return ""
}

// limitsProblem: RateLimits (include/mesos/mesos.proto), as Master::initialize takes them
// (src/master/master.cpp).
func limitsProblem(v string) string {
	var l struct {
		Limits []struct {
			Principal string
			QPS       *float64
		}
		Default *float64 `json:"aggregate_default_qps"`
	}
	if json.Unmarshal([]byte(v), &l) != nil {
		return `must be limits such as {"limits": [{"principal": "marathon", "qps": 50}]}`
	}
	seen := map[string]bool{}
	for _, one := range l.Limits {
		switch {
		case one.Principal == "":
			return "has a limit without a principal"
		case seen[one.Principal]:
			return fmt.Sprintf("has two limits for %q", one.Principal)
		case one.QPS != nil && *one.QPS <= 0:
			return fmt.Sprintf("has qps %v for %q, which must be above 0; without qps the principal has no limit", *one.QPS, one.Principal)
		}
		seen[one.Principal] = true
	}
	if l.Default != nil && *l.Default <= 0 {
		return fmt.Sprintf("has aggregate_default_qps %v, which must be above 0", *l.Default)
	}
	return ""
}

// authenticatorsProblem: despite its name, the flag accepts only one authenticator
// (src/master/master.cpp).
func authenticatorsProblem(v string) string {
	if strings.Contains(v, ",") {
		return fmt.Sprintf("accepts only one authenticator, not %q", v)
	}
	return ""
}

// quantitiesProblem: ResourceQuantities::fromString (src/common/resource_quantities.cpp).
func quantitiesProblem(v string) string {
	for _, one := range strings.FieldsFunc(v, func(r rune) bool { return r == '|' || r == ';' }) {
		name, amount, ok := strings.Cut(one, ":")
		n, err := strconv.ParseFloat(strings.TrimSpace(amount), 64)
		if !ok || strings.TrimSpace(name) == "" || err != nil || n < 0 {
			return fmt.Sprintf("must be amounts such as cpus:0.01|mem:32; %q isn't one", one)
		}
	}
	return ""
}

// containerInfoProblem: a ContainerInfo of type MESOS whose volumes name both
// paths (isolators/filesystem/shared.cpp), or what they come from (source and image of
// include/mesos/mesos.proto, which other isolators read).
func containerInfoProblem(v string) string {
	var c struct {
		Type    string `json:"type"`
		Volumes []struct {
			Host      string `json:"host_path"`
			Container string `json:"container_path"`
			Source    any    `json:"source"`
			Image     any    `json:"image"`
		} `json:"volumes"`
	}
	if json.Unmarshal([]byte(v), &c) != nil {
		return "must be a ContainerInfo as JSON"
	}
	if c.Type != "MESOS" {
		return fmt.Sprintf(`must be a ContainerInfo with "type": "MESOS", not %q`, c.Type)
	}
	for i, a := range c.Volumes {
		if (a.Source != nil || a.Image != nil) && a.Container != "" {
			continue
		}
		if a.Host == "" || !path.IsAbs(a.Container) {
			return "needs a host_path and an absolute container_path for each volume"
		}
		for j, b := range c.Volumes {
			if i != j && (a.Container == b.Container || strings.HasPrefix(a.Container, strings.TrimRight(b.Container, "/")+"/")) {
				return fmt.Sprintf("must not have a volume inside another one: %s is inside %s", a.Container, b.Container)
			}
		}
	}
	return ""
}

// dnsProblem: ContainerDNSInfo (src/messages/flags.proto), as src/slave/flags.cpp checks it.
func dnsProblem(v string) string {
	type one struct {
		Mode string `json:"network_mode"`
		Name string `json:"network_name"`
	}
	var d struct {
		Mesos  []one `json:"mesos"`
		Docker []one `json:"docker"`
	}
	if json.Unmarshal([]byte(v), &d) != nil {
		return `must be servers such as {"mesos": [{"network_mode": "CNI", "dns": {"nameservers": ["10.0.0.1"]}}]}`
	}
	for _, side := range []struct {
		list  []one
		modes []string
	}{{d.Mesos, []string{"CNI"}}, {d.Docker, []string{"BRIDGE", "USER"}}} {
		seen := map[one]bool{}
		for _, o := range side.list {
			if !slices.Contains(side.modes, o.Mode) {
				return fmt.Sprintf("accepts only the network mode %s there, not %q", strings.Join(side.modes, " or "), o.Mode)
			}
			if o.Mode == "BRIDGE" {
				o.Name = ""
			}
			if seen[o] {
				return fmt.Sprintf("lists the servers of the network %q with mode %s twice", o.Name, o.Mode)
			}
			seen[o] = true
		}
	}
	return ""
}

var handleText = lazy.Compile(`^0x[0-9a-fA-F]{1,4}$`)

func handleProblem(v string) string {
	if !handleText.MatchString(v) {
		return fmt.Sprintf("must be a handle such as 0x0012, not %q", v)
	}
	return ""
}

func rangesProblem(v string) string {
	_, is, err := amount.ParseRanges("the flag", v)
	if !is || !strings.HasPrefix(v, "[") || !strings.HasSuffix(v, "]") {
		return fmt.Sprintf("must be ranges such as [5000-10000], not %q", v)
	}
	if err != nil {
		return "must be ranges such as [5000-10000]: " + err.Error()
	}
	return ""
}

func addressProblem(v string) string {
	if a, err := netip.ParseAddr(v); err != nil || !a.Is4() {
		return fmt.Sprintf("must be an IPv4 address, not %q", v)
	}
	return ""
}

func portProblem(v string) string {
	if n, err := strconv.Atoi(v); err != nil || n < 1 || n > 65535 {
		return fmt.Sprintf("must be a port from 1 to 65535, not %q", v)
	}
	return ""
}
