// Package amount handles amounts of resources: as they are declared, as the flags of agents have
// them, and how Mesos adds and subtracts them (as in src/common/values.cpp). It must not import
// other packages of providers/mesos. Start reading at Value.
package amount

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
)

var (
	resourceName = lazy.Compile(`^([A-Za-z0-9_.-]+)(\(([^()/;:\s]+(/[^()/;:\s]+)*|\*)\))?$`)
	rangeText    = lazy.Compile(`^\[?\s*(\d+\s*-\s*\d+\s*(,\s*\d+\s*-\s*\d+\s*)*)\]?$`)
	rangeOne     = lazy.Compile(`(\d+)\s*-\s*(\d+)`)
	scalarText   = lazy.Compile(`^\d+(\.\d+)?$`)
	setText      = lazy.Compile(`^\{[^{};\s]+\}$`)
)

// inMegabytes are the resources that Mesos counts in megabytes.
var inMegabytes = map[string]bool{"mem": true, "disk": true}

// rangeResources are written as ranges, without which the agent refuses them.
var rangeResources = map[string]bool{"ports": true, "ephemeral_ports": true}

// IsName says whether n names a resource, with a role or without.
func IsName(n string) bool { return resourceName.MatchString(n) }

// Declared renders the resources attribute: by name, as it stands after the colon
// in --resources. Sizes of mem and disk become megabytes.
func Declared(given providers.Attr[map[string]string]) (map[string]string, diag.List) {
	var ds diag.List
	out := map[string]string{}
	for _, k := range slices.Sorted(maps.Keys(given.V)) {
		m := resourceName.FindStringSubmatch(k)
		if m == nil {
			ds = append(ds, diag.Errorf(given.Item(k), "Invalid resource name",
				"%q isn't a resource. Write a name such as cpus, or one with a role such as \"cpus(prod)\".", k)...)
			continue
		}
		if m[3] != "" && !IsRole(m[3]) {
			ds = append(ds, diag.Errorf(given.Item(k), "Invalid role name", "%s", RoleProblem(m[3]))...)
			continue
		}
		v, err := Canonical(m[1], strings.TrimSpace(given.V[k]))
		if err != nil {
			ds = append(ds, diag.Errorf(given.Item(k), "Invalid resource amount", "%s.", err)...)
			continue
		}
		out[k] = v
	}
	return out, ds
}

// Canonical converts an amount of a resource from the forms that people write to that of a flag.
func Canonical(name, v string) (string, error) {
	switch {
	case rangeResources[name]:
		out, is, err := ParseRanges(name, v)
		if !is {
			return "", fmt.Errorf("%s must be ranges such as \"31000-32000\" or \"[31000-31999, 33000-33999]\"; this is %q", name, v)
		}
		return out, err
	case inMegabytes[name]:
		if scalarText.MatchString(v) {
			return v, nil // megabytes, as in Mesos
		}
		z, err := providers.ParseSize(v)
		if err != nil {
			return "", fmt.Errorf("%s must be a size such as \"14GB\", or a number of megabytes; this is %q", name, v)
		}
		if z < 1<<20 {
			return "", fmt.Errorf("%s is counted in megabytes; %q is less than one", name, v)
		}
		return strconv.FormatInt(int64(z)>>20, 10), nil
	case name == "cpus" || name == "gpus" || scalarText.MatchString(v):
		if !scalarText.MatchString(v) {
			return "", fmt.Errorf("%s must be a number; this is %q", name, v)
		}
		return v, nil
	case rangeText.MatchString(v):
		out, _, err := ParseRanges(name, v)
		return out, err
	case setText.MatchString(v):
		return v, nil
	}
	return "", fmt.Errorf("%s must be a number, ranges such as \"[1-10]\" or a set such as \"{a,b}\"; this is %q", name, v)
}

// ParseRanges reads ranges such as "[5000-10000]", and writes them as flags have them. The second
// result is false if v isn't a list of ranges. Errors name the resource.
func ParseRanges(name, v string) (text string, is bool, err error) {
	whole := rangeText.FindStringSubmatch(v)
	if whole == nil {
		return "", false, nil
	}
	var parts []string
	for _, m := range rangeOne.FindAllStringSubmatch(whole[1], -1) {
		lo, err1 := strconv.ParseUint(m[1], 10, 64)
		hi, err2 := strconv.ParseUint(m[2], 10, 64)
		if err1 != nil || err2 != nil || lo > hi {
			return "", true, fmt.Errorf("%s-%s is an invalid range of %s: the first number must not be greater than the second", m[1], m[2], name)
		}
		if rangeResources[name] && hi > 65535 {
			return "", true, fmt.Errorf("%s go up to 65535; this range ends at %d", name, hi)
		}
		parts = append(parts, fmt.Sprintf("%d-%d", lo, hi))
	}
	return "[" + strings.Join(parts, ",") + "]", true, nil
}
