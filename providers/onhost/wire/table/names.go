package table

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// The forms of names are those in records/generator.go of Mesos-DNS, and dcos_l4lb_mesos_poller.erl of dcos-net.

// Both files in ConfigDir have a list of Name. Apply writes NamesFile after the apps, and ComingFile before them. That
// one answers while a name has no ready task, because an app may need another one of the same run to become healthy.
const (
	NamesFile  = "names.json"
	ComingFile = "coming-names.json"
)

// DNS are the settings of the name server.
type DNS struct {
	// Servers are those of all hosts of the proxy, as IP:PORT. Each follower listens on its own.
	Servers []string `json:"servers"`
	// Networks are those of the clients. Others get no answers.
	Networks []string `json:"networks"`
	// Resolvers get the questions outside of Zones, and Fallback those inside for unknown names. Both have IP:PORT.
	Resolvers []string `json:"resolvers,omitempty"`
	Fallback  []string `json:"fallback,omitempty"`
	Domain    string   `json:"domain"`
	Framework string   `json:"framework"`
	TTL       Seconds  `json:"ttl"`
}

// Name is a name with its tasks, or with fixed addresses.
type Name struct {
	Name      string    `json:"name"`
	Addresses []string  `json:"addresses,omitempty"`
	Backends  []Backend `json:"backends,omitempty"` // whole apps, without a port
	// Ports are the declared names of their ports, which a platform may have shortened.
	Ports []string `json:"ports,omitempty"`
}

// Target says where the name leads.
func (n Name) Target() string {
	parts := slices.Clone(n.Addresses)
	for _, b := range n.Backends {
		if len(n.Backends) > 1 {
			parts = append(parts, fmt.Sprintf("%s %g%%", b, b.Share))
		} else {
			parts = append(parts, b.String())
		}
	}
	return strings.Join(parts, ", ")
}

const dcosZone = "thisdcos.directory"

// Zones are the domains that the server answers for.
func (d DNS) Zones() []string { return []string{d.Domain, dcosZone} }

// Covers reports whether a name in lower case, without a final dot, is in one of the zones.
func (d DNS) Covers(name string) bool { return d.ZoneOf(name) != "" }

// ZoneOf returns "" for a name that isn't covered.
func (d DNS) ZoneOf(name string) string {
	for _, zone := range d.Zones() {
		if strings.HasSuffix("."+name, "."+zone) {
			return zone
		}
	}
	return ""
}

var (
	notInLabel = regexp.MustCompile(`[^a-z0-9-]`)
	toDashes   = strings.NewReplacer(".", "-", "_", "-")
)

// DNSLabel is the rule of Mesos-DNS and DC/OS for a part of a name.
func DNSLabel(text string) string {
	text = toDashes.Replace(strings.ToLower(text))
	return fmt.Sprintf("%.63s", strings.Trim(notInLabel.ReplaceAllString(text, ""), "-"))
}

// OfApp returns the name of the app with an id such as /shop/web.
func (d DNS) OfApp(id string) string {
	parts := strings.Split(strings.Trim(id, "/"), "/")
	slices.Reverse(parts)
	return DNSLabel(strings.Join(parts, ".")) + "." + d.Framework + "." + d.Domain
}

// OfVIP returns the whole name of a VIP.
func (d DNS) OfVIP(name string) string { return name + "." + d.Framework + ".l4lb." + dcosZone }

// Question is what a name asks for.
type Question struct {
	Name string // as in Name
	// Protocol is tcp or udp in the name of an SRV record. Port is "" for all ports.
	Protocol, Port string
}

var serviceName = regexp.MustCompile(`^(?:_([^.]+)\.)?_(.+)\._(tcp|udp)$`)

// Parse takes apart a name that the server covers.
func (d DNS) Parse(name string) Question {
	const dcos = ".dcos." + dcosZone
	views := []string{d.Domain, "slave." + d.Domain, "agentip" + dcos, "autoip" + dcos, "containerip" + dcos}
	for _, view := range views {
		task, found := strings.CutSuffix(name, "."+d.Framework+"."+view)
		if !found {
			continue
		}
		if m := serviceName.FindStringSubmatch(task); m != nil {
			return Question{Name: d.OfApp(m[2]), Protocol: m[3], Port: DNSLabel(m[1])}
		}
		return Question{Name: d.OfApp(task)}
	}
	return Question{Name: name}
}

// NamesStatus is what the name server knows.
type NamesStatus struct {
	// Table and Coming are the digests of the files that it has read.
	Table  string `json:"table"`
	Coming string `json:"coming"`
	// Waiting says why clients may still use other tasks than those of the table.
	Waiting string `json:"waiting,omitempty"`
	// Backends are the apps that declared names lead to, or have led to within the TTL.
	Backends []Backend `json:"backends,omitempty"`
	Uses     Uses      `json:"uses,omitempty"`
}

// Uses has the clients of each name, and of each ":PORT" of a route.
type Uses map[string]Use

// Use is the record of one address.
type Use struct {
	// Target is where it led at last, "" for nowhere.
	Target string `json:"target,omitempty"`
	// Clients has the last time of each IP address.
	Clients map[string]time.Time `json:"clients"`
}

// Last returns the time of the last client.
func (u Use) Last() (last time.Time) {
	for _, at := range u.Clients {
		if at.After(last) {
			last = at
		}
	}
	return last
}
