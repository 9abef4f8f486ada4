// Package observer checks that a run of clusterform changed only what its plan named. A test records
// a Snapshot from outside before and after the run, and passes both to the plan:
//
//	unnamed := observer.ReadPlan(jsonLines).Unnamed(before, after)
//
// The package imports no code of the product, so it can't share the product's blind spots. The rules
// for "named" are in plan.go.
package observer

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// Thing is something that a test observes.
type Thing struct {
	// Name is spelled as users know it: a URL, "port 10001", a path, an app's id, a program.
	Name string
	// Host restricts the changes that can name the thing to those on that host. It may be empty.
	Host string
	// Resource is the address of the resource that declares the thing, such as app.web. Deltas of that
	// resource and of those below it speak of the thing. It is empty for a bystander.
	Resource string
}

type kind string

const (
	address kind = "address"
	setting kind = "setting"
	data    kind = "data"
	object  kind = "object"
	field   kind = "field"
)

// observation identifies a value in a snapshot. A setting or a field is a part of an object.
type observation struct {
	kind kind
	Thing
	part string
}

// Snapshot is what a test saw at one time. Things that don't exist are left out.
type Snapshot map[observation]string

// Access is how an address answers.
type Access string

const (
	Closed    Access = ""          // it serves nobody
	Protected Access = "protected" // it serves only with the login
	Open      Access = "open"      // it serves without a login
)

const present = "present"

// Probe sends a request without a login, and again with one if user isn't empty. Only a status of
// 2xx counts as served. The request must have no body.
func Probe(client *http.Client, request *http.Request, user, password string) Access {
	serves := func(r *http.Request) bool {
		answer, err := client.Do(r)
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		return answer.StatusCode/100 == 2
	}
	if serves(request) {
		return Open
	}
	withLogin := request.Clone(request.Context())
	withLogin.SetBasicAuth(user, password)
	if user != "" && serves(withLogin) {
		return Protected
	}
	return Closed
}

// Address records how an address answers.
func (s Snapshot) Address(t Thing, a Access) {
	if a != Closed {
		s[observation{address, t, ""}] = string(a)
	}
}

// Settings records a process with the words of its command line, or a file with its lines. Their
// order doesn't count.
func (s Snapshot) Settings(t Thing, settings []string) {
	s.Object(t, nil)
	for _, text := range settings {
		if text = strings.TrimSpace(text); text != "" {
			s[observation{setting, t, text}] = present
		}
	}
}

// Data records the digest of a file, a directory or a volume.
func (s Snapshot) Data(t Thing, content []byte) {
	s[observation{data, t, ""}] = fmt.Sprintf("sha256:%.6x", sha256.Sum256(content))
}

// Object records that an object exists, with the fields that matter. Spell a field as the end of a
// delta's field, such as "replicas" or "labels.team".
func (s Snapshot) Object(t Thing, fields map[string]string) {
	s[observation{object, t, ""}] = present
	for name, value := range fields {
		s[observation{field, t, name}] = value
	}
}

// Difference is an observation that differs between two snapshots. An empty value means absent.
type Difference struct {
	observation
	Before, After string
}

func (d Difference) String() string {
	what := d.Name
	if d.part != "" {
		what = fmt.Sprintf("%q of %s", d.part, d.Name)
	}
	if d.Host != "" {
		what += " on " + d.Host
	}
	return fmt.Sprintf("the %s %s was %s and is %s", d.kind, what, cmp.Or(d.Before, "absent"), cmp.Or(d.After, "absent"))
}

// Differences compares two snapshots. An object that appears or disappears is one difference,
// whatever its parts.
func Differences(before, after Snapshot) []Difference {
	all := Snapshot{}
	maps.Copy(all, before)
	maps.Copy(all, after)
	var out []Difference
	for o := range all {
		whole := observation{object, o.Thing, ""}
		if before[o] != after[o] && (o.part == "" || before[whole] == after[whole]) {
			out = append(out, Difference{o, before[o], after[o]})
		}
	}
	slices.SortFunc(out, func(a, b Difference) int { return strings.Compare(a.String(), b.String()) })
	return out
}
