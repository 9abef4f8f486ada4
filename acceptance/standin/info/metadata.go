package info

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// Disk is where a disk resource lies, when it isn't the one of the work directory.
type Disk struct {
	Source struct {
		Type  string `json:"type"` // PATH, MOUNT
		Path  *Root  `json:"path,omitempty"`
		Mount *Root  `json:"mount,omitempty"`
	} `json:"source"`
}

// Root is a directory.
type Root struct {
	Root string `json:"root"`
}

// root tells disks apart.
func (d *Disk) root() string {
	switch {
	case d == nil:
		return ""
	case d.Source.Path != nil:
		return d.Source.Path.Root
	case d.Source.Mount != nil:
		return d.Source.Mount.Root
	}
	return d.Source.Type
}

// Domain is a fault domain.
type Domain struct {
	Fault struct {
		Region struct {
			Name string `json:"name"`
		} `json:"region"`
		Zone struct {
			Name string `json:"name"`
		} `json:"zone"`
	} `json:"fault_domain"`
}

// Types of values and of disks have the numbers of include/mesos/mesos.proto, as have the
// fields below.
var (
	kinds = []Kind{Scalar, Ranges, SetOf, Text}
	disks = []string{"UNKNOWN", "PATH", "MOUNT"}
)

type message []byte

func (m *message) bytes(field protowire.Number, b []byte) {
	*m = protowire.AppendBytes(protowire.AppendTag(*m, field, protowire.BytesType), b)
}

func (m *message) text(field protowire.Number, s string) { m.bytes(field, []byte(s)) }

func (m *message) varint(field protowire.Number, v uint64) {
	*m = protowire.AppendVarint(protowire.AppendTag(*m, field, protowire.VarintType), v)
}

// value writes a value; the fields of sets and texts differ between messages.
func (m *message) value(v Value, set, text protowire.Number) {
	m.varint(2, uint64(slices.Index(kinds, v.Kind)))
	var x message
	switch v.Kind {
	case Scalar:
		x = protowire.AppendFixed64(protowire.AppendTag(nil, 1, protowire.Fixed64Type), math.Float64bits(float64(v.Scalar.Value)))
		m.bytes(3, x)
	case Ranges:
		for _, r := range v.Ranges.Range {
			var one message
			one.varint(1, r.Begin)
			one.varint(2, r.End)
			x.bytes(1, one)
		}
		m.bytes(4, x)
	case SetOf:
		for _, i := range v.Set.Item {
			x.text(1, i)
		}
		m.bytes(set, x)
	case Text:
		x.text(1, v.Text.Value)
		m.bytes(text, x)
	}
}

// Metadata is the file slave.info: the size of a message SlaveInfo, and the message.
func (a Agent) Metadata() []byte {
	var m message
	m.text(1, a.Hostname)
	for _, r := range a.Resources {
		var x message
		x.text(1, r.Name)
		x.value(r.Value, 5, 0)
		x.text(6, cmp.Or(r.Role, "*"))
		if r.Disk != nil {
			var source, disk message
			source.varint(1, uint64(max(0, slices.Index(disks, r.Disk.Source.Type))))
			for field, root := range map[protowire.Number]*Root{2: r.Disk.Source.Path, 3: r.Disk.Source.Mount} {
				if root != nil {
					var at message
					at.text(1, root.Root)
					source.bytes(field, at)
				}
			}
			disk.bytes(3, source)
			x.bytes(7, disk)
		}
		m.bytes(3, x)
	}
	for _, at := range a.Attributes {
		var x message
		x.text(1, at.Name)
		x.value(at.Value, 6, 5)
		m.bytes(5, x)
	}
	if a.ID != nil {
		var id message
		id.text(1, a.ID.Value)
		m.bytes(6, id)
	}
	if a.Checkpoint {
		m.varint(7, 1)
	}
	m.varint(8, uint64(a.Port))
	var d Domain
	if json.Unmarshal(a.Domain, &d) == nil && len(a.Domain) > 0 {
		var region, zone, fault, domain message
		region.text(1, d.Fault.Region.Name)
		zone.text(1, d.Fault.Zone.Name)
		fault.bytes(1, region)
		fault.bytes(2, zone)
		domain.bytes(1, fault)
		m.bytes(10, domain)
	}
	own := ownCopy{Agent: a}
	for _, r := range a.Resources {
		own.Disks = append(own.Disks, r.Disk)
	}
	text, _ := json.Marshal(own) // plain data
	m.bytes(ownField, text)
	return append(binary.LittleEndian.AppendUint32(nil, uint32(len(m))), m...)
}

// ownCopy is agent info in JSON. It stands in a field that SlaveInfo doesn't have and that other
// readers skip, so the double needs no decoder for the others.
type ownCopy struct {
	Agent
	Disks []*Disk // of the resources
}

const ownField = 1000

// ReadMetadata reads what Metadata wrote.
func ReadMetadata(data []byte) (Agent, error) {
	var own ownCopy
	var text []byte
	for rest := data[min(4, len(data)):]; len(rest) > 0; {
		field, _, size := protowire.ConsumeField(rest)
		if size < 0 {
			break
		}
		if field == ownField {
			text, _ = protowire.ConsumeBytes(rest[protowire.SizeTag(ownField):])
		}
		rest = rest[size:]
	}
	if json.Unmarshal(text, &own) != nil || len(own.Disks) != len(own.Resources) {
		return Agent{}, Says("Failed to read the message")
	}
	for i, d := range own.Disks {
		own.Resources[i].Disk = d
	}
	return own.Agent, nil
}
