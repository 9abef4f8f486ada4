package table

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

// LabelPrefix begins the labels of marathon-lb.
const LabelPrefix = "HAPROXY_"

const (
	groupLabel       = LabelPrefix + "GROUP"
	checkedPortLabel = "BACKEND_HEALTHCHECK_PORT_INDEX"
)

func labelOf(index int, setting string) string {
	return LabelPrefix + strconv.Itoa(index) + "_" + setting
}

// CheckedPort returns the index of the port on which labels want a port to be checked; it is negative for none.
func CheckedPort(labels map[string]string, index int) int {
	return number(labels[labelOf(index, checkedPortLabel)])
}

// IsLabel reports whether a label is for marathon-lb or Traefik.
func IsLabel(name string) bool {
	return strings.HasPrefix(name, LabelPrefix) || strings.HasPrefix(strings.ToLower(name), traefikPrefix)
}

// Labels is what the labels of an app say of one of its ports.
type Labels struct {
	Route // without back ends
	// Groups are those of the proxies that may serve it.
	Groups []string
	// Enabled says that a label switches it on. DisabledBy names one that switches it off.
	Enabled    bool
	DisabledBy string
	// Each label for a proxy is in at most one of these lists. Used ones have an effect. Ignored ones
	// can't restrict access. All that no table knows are Unknown, and leave the port without a route.
	Used, Ignored, Unknown []string
	// Unmovable ones restrict nothing either, and have their effect only until the app moves.
	Unmovable []string

	mode string
	// bindsHosts says that unknown options of its listener cover its whole hosts.
	bindsHosts bool
	// invalid is about the first label whose value HAProxy would refuse.
	invalid error
	// traefikPaths limit route blocks, and don't change the route of marathon-lb.
	traefikPaths []string
}

// portLabels are the labels HAPROXY_n_NAME that have an effect, where n is the index of a port
// (config.py of marathon-lb).
var portLabels = map[string]func(l *Labels, value string){
	"GROUP":   func(l *Labels, v string) { l.Groups = strings.Split(v, ",") },
	"ENABLED": func(l *Labels, v string) { l.Enabled = yes(v) },
	"VHOST":   func(l *Labels, v string) { l.Hosts = hosts(v) },
	"PATH": func(l *Labels, v string) {
		v, l.IgnoreCase = strings.CutPrefix(v, "-i ")
		l.Paths = words(v)
	},
	"PORT":                        func(l *Labels, v string) { l.Listen = number(v) },
	"MODE":                        func(l *Labels, v string) { l.mode = strings.ToLower(v) },
	"BIND_ADDR":                   func(l *Labels, v string) { l.Bind = strings.TrimPrefix(v, "*") },
	"SSL_CERT":                    func(l *Labels, v string) { l.TLS = v != "" },
	"BALANCE":                     func(l *Labels, v string) { l.Balance = v },
	"STICKY":                      func(l *Labels, v string) { l.Sticky = yes(v) },
	"REDIRECT_TO_HTTPS":           func(l *Labels, v string) { l.HTTPSOnly, l.Moved = yes(v), yes(v) },
	"USE_HSTS":                    func(l *Labels, v string) { l.HSTS = yes(v) },
	"AUTH":                        func(l *Labels, v string) { l.Login = strings.Split(v, ":") },
	"BACKEND_WEIGHT":              func(l *Labels, v string) { l.Priority, _ = strconv.Atoi(v) },
	"BACKEND_NETWORK_ALLOWED_ACL": func(l *Labels, v string) { l.Allow = networks(v) },
	"HTTP_BACKEND_PROXYPASS_PATH": func(l *Labels, v string) { l.Strip = v },
	"HTTP_BACKEND_REDIR":          func(l *Labels, v string) { l.Root = v },
	"HTTP_BACKEND_REVPROXY_PATH":  func(l *Labels, v string) { l.Location = v },
}

var (
	portLabel = regexp.MustCompile(`^HAPROXY_(0|[1-9]\d*)_(.*)$`)
	// deploymentLabel matches those of the script for blue-green deployments (zdd.py).
	deploymentLabel = regexp.MustCompile(`^HAPROXY_(DEPLOYMENT_\w+|APP_ID)$`)
	oneLine         = regexp.MustCompile(`^.*\s*$`)
	// plainLocation has nothing that HAProxy's file would expand, except groups of the pattern.
	plainLocation = regexp.MustCompile(`^([\w/:.~?&=%+-]|\\[1-3])*$`)
	checkLines    = regexp.MustCompile(`^(\s*(option +(httpchk|tcp-check)|http-check|tcp-check|timeout)\b.*)*\s*$`)
)

// harmlessLabels have no effect here, and with these values restrict nothing in marathon-lb. It pastes
// values into HAProxy's file, so another line could be any rule.
var harmlessLabels = map[string]*regexp.Regexp{
	"BALANCE":                                 oneLine, // other than balances
	checkedPortLabel:                          oneLine, // other than a number
	"BACKEND_HTTP_HEALTHCHECK_OPTIONS":        checkLines,
	"BACKEND_TCP_HEALTHCHECK_OPTIONS":         checkLines,
	"BACKEND_SERVER_HTTP_HEALTHCHECK_OPTIONS": oneLine,
	"BACKEND_SERVER_TCP_HEALTHCHECK_OPTIONS":  oneLine,
	"HTTP_BACKEND_REVPROXY_PATH":              oneLine, // other than a plainLocation
}

// ReadLabels reads the labels of an app for the port with this index and service port.
func (s Settings) ReadLabels(all map[string]string, index, servicePort int) Labels {
	l := Labels{Listen: servicePort, OpenPort: true}
	traefik := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if strings.HasPrefix(name, LabelPrefix) {
			l.readHAProxy(name, all[name], index)
		} else if IsLabel(name) {
			traefik[name] = all[name]
		}
	}
	l.TCP = l.mode == "tcp" || l.mode == "" && len(l.Hosts) == 0
	if l.Strip != "" && len(l.Hosts) == 1 {
		l.FixedHost = l.Hosts[0]
	}
	l.readTraefik(traefik, index)
	l.Unknown = slices.DeleteFunc(l.Unknown, s.ignores)
	l.Ignored = slices.DeleteFunc(l.Ignored, s.ignores)
	l.bindsHosts = s.HTTPSByHost && slices.Contains(l.Unknown, labelOf(index, "BIND_OPTIONS"))
	return l
}

// ReadPort is ReadLabels for a port of an app that its platform shows.
func (s Settings) ReadPort(a feed.App, index int) Labels {
	var port feed.Port
	if index < len(a.Ports) {
		port = a.Ports[index]
	}
	l := s.ReadLabels(a.Labels, index, port.Service)
	if port.HTTP && l.mode == "" && l.AsksForRoute() {
		l.TCP = false
	}
	return l
}

func (s Settings) ignores(label string) bool {
	return slices.ContainsFunc(s.IgnoreLabels, func(pattern string) bool {
		matches, _ := path.Match(pattern, label) // the proxy block checks its patterns
		return matches
	})
}

func (l *Labels) readHAProxy(name, value string, index int) {
	setting := ""
	if m := portLabel.FindStringSubmatch(name); m != nil {
		if m[1] != strconv.Itoa(index) {
			return
		}
		setting = m[2]
	}
	switch harmless := harmlessLabels[setting]; {
	case name == groupLabel:
		if l.Groups == nil { // the port's own label wins
			l.Groups = strings.Split(value, ",")
		}
		l.Used = append(l.Used, name)
	case portLabels[setting] != nil && supported(setting, value):
		portLabels[setting](l, value)
		err := l.checkValues()
		if slices.ContainsFunc(l.Hosts, IsWildcard) {
			err = errors.New("a host has a wildcard, which marathon-lb doesn't support")
		}
		if err != nil && l.invalid == nil {
			l.invalid = fmt.Errorf("in the label %s, %w", name, err)
		}
		l.Used = append(l.Used, name)
		if setting == "ENABLED" && !l.Enabled {
			l.DisabledBy = name
		}
	case deploymentLabel.MatchString(name), setting == checkedPortLabel && number(value) >= 0:
		l.Unmovable = append(l.Unmovable, name)
	case harmless != nil && harmless.MatchString(value):
		l.Ignored = append(l.Ignored, name)
	default:
		l.Unknown = append(l.Unknown, name)
	}
}

// supported reports whether a value means here what it means in marathon-lb. Route.Check has the other rules.
func supported(setting, value string) bool {
	switch setting {
	case "BALANCE":
		return slices.Contains(balances, value)
	case "HTTP_BACKEND_REVPROXY_PATH":
		const longest = 400 // a group counts as one
		return len(value)-strings.Count(value, `\`) <= longest && plainLocation.MatchString(value)
	case "MODE":
		return strings.EqualFold(value, "tcp") || strings.EqualFold(value, "http")
	case "SSL_CERT": // further words are options of the listener, such as a demand for client certificates
		return len(strings.Fields(value)) <= 1
	}
	return true
}

func yes(v string) bool {
	return slices.Contains([]string{"true", "t", "yes", "y"}, strings.ToLower(v))
}

// words keeps a value of spaces, so that it is invalid instead of meaning "all".
func words(v string) []string {
	if v != "" && strings.TrimSpace(v) == "" {
		return []string{v}
	}
	return strings.Fields(v)
}

// hosts drops the ports of hosts, because the proxy matches a host with any port.
func hosts(v string) (out []string) {
	for _, host := range strings.FieldsFunc(strings.ToLower(v), func(c rune) bool { return c == ',' || c == ' ' }) {
		if name, port, _ := strings.Cut(host, ":"); number(port) > 0 {
			host = name
		}
		if !slices.Contains(out, host) {
			out = append(out, host)
		}
	}
	return out
}

// networks writes a dotted netmask, as in 10.0.0.0/255.0.0.0, as a number of bits.
func networks(v string) []string {
	all := words(v)
	for i, network := range all {
		address, mask, _ := strings.Cut(network, "/")
		if ones, bits := net.IPMask(net.ParseIP(mask).To4()).Size(); bits > 0 {
			all[i] = address + "/" + strconv.Itoa(ones)
		}
	}
	return all
}

// number returns -1, which is no port, for a text that isn't a number.
func number(v string) int {
	n, err := strconv.Atoi(v)
	if err != nil {
		return -1
	}
	return n
}

// AsksForRoute reports whether the labels ask marathon-lb to serve the port.
func (l Labels) AsksForRoute() bool { return len(l.Groups)+len(l.Hosts) > 0 }

// Refusal says why no proxy can serve the port; the label may be the one that protects it.
func (l Labels) Refusal() error {
	if len(l.Unknown) > 0 {
		return fmt.Errorf("the labels %q aren't supported, and may restrict access", l.Unknown)
	}
	return l.invalid
}

// Exclusion says why the labels keep the port from this proxy.
func (s Settings) Exclusion(l Labels) error {
	switch {
	case l.DisabledBy != "":
		return fmt.Errorf("the label %s switches it off", l.DisabledBy)
	case !l.AsksForRoute():
		return nil
	case !s.InGroup(l.Groups) && l.Groups == nil:
		return fmt.Errorf("its labels have a virtual host, but no %s", groupLabel)
	case !s.InGroup(l.Groups):
		return fmt.Errorf("its labels are for the groups %q, which the proxy doesn't have", l.Groups)
	case s.Strict && !l.Enabled:
		return fmt.Errorf("the proxy is strict, and no label %sn_ENABLED switches it on", LabelPrefix)
	}
	return nil
}

// Limiting returns the labels that a route block of a port depends on, nil if there are none.
func Limiting(all map[string]string, index int) map[string]string {
	l := Settings{}.ReadLabels(all, index, 0)
	if len(l.Used)+len(l.Unknown) == 0 {
		return nil
	}
	out := map[string]string{}
	for _, name := range slices.Concat(l.Used, l.Unknown) {
		out[name] = all[name]
	}
	return out
}
