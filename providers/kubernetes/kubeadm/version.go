package kubeadm

import (
	"fmt"
	"strings"
)

// version is one of Kubernetes 1; the zero value is none.
type version struct{ minor, patch int }

func parseVersion(text string) (v version) {
	text = strings.TrimPrefix(text, "v")
	if _, err := fmt.Sscanf(text, "1.%d.%d", &v.minor, &v.patch); err != nil || v.String() != text {
		return version{}
	}
	return v
}

func (v version) String() string { return fmt.Sprintf("1.%d.%d", v.minor, v.patch) }

func (v version) older(than version) bool {
	return v.minor < than.minor || v.minor == than.minor && v.patch < than.patch
}

// mostSkew is how many minor versions a kubelet may be behind the API servers. Source: the version skew policy.
const mostSkew = 3

// release is what holds from a minor version on.
type release struct {
	minor      int
	pause      string   // tag of the image that holds the namespaces of a pod
	containerd string   // versions that work
	tools      []string // further packages that kubeadm checks for
	cgroup2    bool     // the kubelet refuses control groups of version 1, unless failCgroupV1 is false
}

// releases begins with the first version whose kubeadm reads v1beta4. Source: kubeadm's constants, and the release
// notes.
var releases = []release{
	{minor: 31, pause: "3.10", tools: []string{"conntrack"}},
	{minor: 32, pause: "3.10"},
	{minor: 34, pause: "3.10.1"},
	{minor: 35, pause: "3.10.1", cgroup2: true},
	{minor: 36, pause: "3.10.1", cgroup2: true, containerd: ">= 2"},
}

func (v version) release() (r release) {
	for _, row := range releases {
		if row.minor <= v.minor {
			r = row
		}
	}
	return r
}
