package agent

import (
	"cmp"
	"encoding/binary"
	"math"
	"path"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// metadata is what an agent recorded about itself when it registered, and what it compares at
// startup: slave.info, which holds the size of a message and the message SlaveInfo of
// include/mesos/mesos.proto. It includes the resources that the agent measured.
type metadata struct {
	Info      // without resources
	resources []message.Resource
}

func (a State) metadata() steps.File {
	return steps.File{Path: path.Join(a.Latest().Path, "slave.info"), Content: 64 << 10}
}

// Registered asks for the name of an agent with this work_dir; see RegisteredName.
func Registered(workDir string) steps.File { return State{WorkDir: workDir}.metadata() }

// RegisteredName is the host name that an agent first registered with; "" where it isn't known. With
// another one, it doesn't find its tasks again.
func RegisteredName(f steps.FileFact) string {
	had, _ := readMetadata(f.Content)
	return had.Hostname
}

// readMetadata reads slave.info. ok is false if the file wasn't written by an agent.
func readMetadata(data []byte) (out metadata, ok bool) {
	if len(data) < 4 || uint32(len(data)-4) != binary.LittleEndian.Uint32(data) {
		return metadata{}, false
	}
	w := wire{}
	m := w.message(data[4:])
	out.Hostname = w.text(m[1])
	if len(m[8]) > 0 {
		out.Port = strconv.FormatUint(m[8][0].number, 10)
	}
	for _, f := range m[10] {
		for _, domain := range w.message(f.bytes)[1] {
			at := w.message(domain.bytes)
			out.Domain = settings.Domain{Region: w.text(w.first(at[1])[1]), Zone: w.text(w.first(at[2])[1])}.String()
		}
	}
	var attributes []string
	for _, f := range m[5] {
		a := w.message(f.bytes)
		value := w.text(w.first(a[5])[1])
		if v := w.value(a[3], a[4], a[6]); v.Kind != 0 {
			value = v.Show()
		}
		attributes = append(attributes, w.text(a[1])+":"+value)
	}
	out.Attributes = strings.Join(attributes, ";")
	for _, f := range m[3] {
		r := w.message(f.bytes)
		x := message.Resource{Name: w.text(r[1]), Role: w.text(r[6])}
		if n := len(r[13]); n > 0 {
			x.Role = w.text(w.message(r[13][n-1].bytes)[3])
		}
		x.Put(w.value(r[3], r[4], r[5]))
		if source := w.first(w.first(r[7])[3]); source != nil {
			x.Disk = &message.Disk{Source: &message.Source{Path: w.root(source[2]), Mount: w.root(source[3])}}
		}
		out.resources = append(out.resources, x)
	}
	return out, !w.bad && out.Hostname != ""
}

// beside returns both sides of a comparison with what the agent would be now. The agent measures
// resources that its flags don't name: cpus and memory are taken from the host, the others are
// assumed to be unchanged.
func (d metadata) beside(now Info, sys steps.SystemFact) (was, is Info) {
	named := map[string]bool{}
	for key := range message.ParseResources(now.Resources) {
		named[message.BareName(key)] = true
	}
	if domain, problem := settings.ReadDomain(now.Domain); problem == "" {
		now.Domain = domain.String()
	}
	// An adopted agent may go back to flags without hostname. It then takes the name of its host.
	if now.Hostname == "" && strings.HasPrefix(d.Hostname+".", sys.Hostname+".") {
		now.Hostname = d.Hostname
	}
	measures := !strings.HasPrefix(strings.TrimSpace(now.Resources), "[")
	list := []message.Resource{}
	for _, r := range d.resources {
		found := map[string]int64{"cpus": int64(sys.CPUs), "mem": process.MemoryOf(sys)}[r.Name]
		switch {
		case named[r.Name]:
		case measures && found > 0:
			now.Resources += ";" + r.Key() + ":" + strconv.FormatInt(found, 10)
		default:
			continue
		}
		list = append(list, r)
	}
	was = d.Info
	was.Resources = operator.Indented(list)
	return was, now
}

// withRole adds the default role to resources without one, as an agent does when it records them.
func withRole(resources, role string) string {
	if role == "" || role == "*" {
		return resources
	}
	var out []string
	for key, v := range message.ParsePairs(resources) {
		if bare := message.BareName(key); !strings.Contains(key, "(") {
			key = bare + "(" + role + ")" + strings.TrimPrefix(key, bare)
		}
		out = append(out, key+":"+cmp.Or(v.Show(), v.Text))
	}
	return strings.Join(providers.SortedSet(out), ";")
}

// wire reads the encoding of protocol buffers as far as it is needed here.
type wire struct{ bad bool }

type field struct {
	number uint64
	bytes  []byte
}

// message gives the fields by their numbers.
func (w *wire) message(b []byte) map[protowire.Number][]field {
	out := map[protowire.Number][]field{}
	for len(b) > 0 {
		id, kind, n := protowire.ConsumeTag(b)
		b = b[max(n, 0):]
		var f field
		size := n
		switch {
		case n < 0:
		case kind == protowire.VarintType:
			f.number, size = protowire.ConsumeVarint(b)
		case kind == protowire.Fixed64Type:
			f.number, size = protowire.ConsumeFixed64(b)
		case kind == protowire.BytesType:
			f.bytes, size = protowire.ConsumeBytes(b)
		default:
			size = protowire.ConsumeFieldValue(id, kind, b)
		}
		if size < 0 {
			w.bad = true
			return nil
		}
		b = b[size:]
		out[id] = append(out[id], f)
	}
	return out
}

func (w *wire) text(fs []field) string {
	if len(fs) == 0 {
		return ""
	}
	return string(fs[0].bytes)
}

// first is the message in a field; nil when it is not set.
func (w *wire) first(fs []field) map[protowire.Number][]field {
	if len(fs) == 0 {
		return nil
	}
	return w.message(fs[0].bytes)
}

func (w *wire) root(fs []field) *message.Root {
	if len(fs) == 0 {
		return nil
	}
	return &message.Root{Root: w.text(w.first(fs)[1])}
}

func (w *wire) value(scalar, ranges, set []field) amount.Value {
	switch {
	case len(scalar) > 0:
		v := w.first(scalar)[1]
		if len(v) == 0 {
			w.bad = true
			return amount.Value{}
		}
		return amount.Value{Kind: amount.Scalar, Scalar: math.Float64frombits(v[0].number)}
	case len(ranges) > 0:
		v := amount.Value{Kind: amount.Ranges}
		for _, r := range w.first(ranges)[1] {
			ends := w.message(r.bytes)
			if len(ends[1]) == 0 || len(ends[2]) == 0 {
				w.bad = true
				return amount.Value{}
			}
			v.Ranges = append(v.Ranges, [2]uint64{ends[1][0].number, ends[2][0].number})
		}
		v.Ranges = amount.Joined(v.Ranges)
		return v
	case len(set) > 0:
		return amount.SetOf(providers.Map(w.first(set)[1], func(item field) string { return string(item.bytes) }))
	}
	return amount.Value{}
}
