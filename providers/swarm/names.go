package swarm

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/crypto/scrypt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// The data of a secret or a config never changes. So each value is an object of its own, with a
// number after the declared name: db-1, db-2. The name in force follows from the declared value and
// the list of objects alone, and is the same before and after the object is created.

// Kind is a kind of object that a swarm block declares.
type Kind string

const (
	Network Kind = "network"
	Secret  Kind = "secret"
	Config  Kind = "config"
)

const (
	nameLabel   = "clusterform.name"   // as declared
	digestLabel = "clusterform.scrypt" // of a secret's value, which can't be read back
)

// Ref names an object in the swarm. ID is "" until the object exists.
type Ref struct{ ID, Name string }

// stored is a network, a secret or a config, as the API lists it.
type stored struct {
	ID string
	objectSpec
	Spec *objectSpec // of secrets and configs
}

// objectSpec has the fields of all kinds.
type objectSpec struct {
	Name       string
	Labels     map[string]string
	Data       []byte            `json:",omitempty"`
	Driver     any               `json:",omitempty"`
	Attachable bool              `json:",omitempty"`
	Internal   bool              `json:",omitempty"`
	Ingress    bool              `json:",omitempty"`
	Options    map[string]string `json:",omitempty"`
	IPAM       ipam              `json:",omitzero"`
	Templating any               `json:",omitempty"` // the driver that expands the templates in Data
}

type ipam struct{ Config []subnet }

type subnet struct{ Subnet string }

// List returns the query that Resolve needs.
func (s *Swarm) List(kind Kind) steps.Ask {
	q := Get(s.API(), "/"+string(kind)+"s")
	if kind == Network { // every engine lists networks, but only a manager with a quorum has all of them
		q.Path += filter("scope", "swarm")
		q.API.Serves = "/nodes" + filter("role", roleManager)
	}
	return q
}

func filter(name string, values ...string) string {
	text, _ := json.Marshal(map[string][]string{name: values}) // strings only
	return "?filters=" + url.QueryEscape(string(text))
}

func (s *Swarm) stored(f plan.Facts, kind Kind) ([]stored, error) {
	return readObjects(f, s.List(kind))
}

func readObjects(f plan.Facts, ask steps.Ask) ([]stored, error) {
	list, err := Read[[]stored](f, ask)
	for i, x := range list {
		if x.Spec != nil {
			list[i].objectSpec = *x.Spec
		}
	}
	return list, err
}

// Declared returns the names of the block's objects of a kind.
func (s *Swarm) Declared(kind Kind) (names []string) {
	for _, o := range s.objects {
		if o.kind == kind {
			names = append(names, o.name)
		}
	}
	return names
}

// Resolve returns the object that a service must refer to for a name. For a declared name, that is
// the object with the declared value, which the plan may have yet to create. Any other name is that
// of an object which somebody else made. ok is false if there is neither.
func (s *Swarm) Resolve(f plan.Facts, kind Kind, name string) (ref Ref, ok bool) {
	list, _ := s.stored(f, kind) // a swarm that doesn't exist yet has no objects
	if i := slices.IndexFunc(s.objects, func(o object) bool { return o.kind == kind && o.name == name }); i >= 0 {
		return s.objects[i].present(list), true
	}
	ref = named(list, name)
	return ref, ref.ID != ""
}

func named(list []stored, name string) Ref {
	if i := slices.IndexFunc(list, func(x stored) bool { return x.Name == name }); i >= 0 {
		return Ref{list[i].ID, name}
	}
	return Ref{Name: name}
}

// object is a declared network, secret or config.
type object struct {
	swarm   *Swarm
	kind    Kind
	name    string
	value   secret.Text
	network objectSpec
	digests *sync.Map // of value, by the name of an object
}

// present returns the object that has the declared value, or else the name of the next one.
func (o object) present(list []stored) Ref {
	if o.kind == Network {
		return named(list, o.name)
	}
	last := 0
	for _, x := range list {
		if (o.owns(x) || x.Name == o.name) && o.sameValue(x) {
			return Ref{x.ID, x.Name}
		}
		if number, ok := strings.CutPrefix(x.Name, o.name+"-"); ok {
			n, _ := strconv.Atoi(number)
			last = max(last, n)
		}
	}
	return Ref{Name: fmt.Sprintf("%s-%d", o.name, last+1)}
}

// templating returns the template driver that a new value inherits: from its own predecessor, or else from the object
// of somebody else that has its name.
func (o object) templating(list []stored) any {
	before, found := providers.First(list, o.owns)
	if !found {
		before, _ = providers.First(list, func(x stored) bool { return x.Name == o.name })
	}
	return before.Templating
}

// owns reports whether an object was made for this declaration.
func (o object) owns(x stored) bool {
	return x.Labels[OwnerLabel] == o.swarm.Owner && x.Labels[nameLabel] == o.name
}

func (o object) sameValue(x stored) bool {
	if o.kind == Config {
		return bytes.Equal(x.Data, []byte(o.value.Reveal()))
	}
	return x.Labels[digestLabel] != "" && x.Labels[digestLabel] == o.digest(x.Name)
}

// digest is slow and salted, because a weak password could be guessed from a plain one.
func (o object) digest(name string) string {
	if known, ok := o.digests.Load(name); ok {
		return known.(string)
	}
	key, err := scrypt.Key([]byte(o.value.Reveal()), []byte(o.swarm.Owner+"/"+name), 1<<14, 8, 1, 16)
	if err != nil {
		panic("swarm: invalid parameters of scrypt: " + err.Error())
	}
	o.digests.Store(name, hex.EncodeToString(key))
	return hex.EncodeToString(key)
}
