package framework

import (
	"cmp"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Software describes how one framework differs from the others. Flags that have an attribute
// are listed under the names that Marathon has for them.
type Software struct {
	Name  string // of its service, user, package and program: marathon
	Title string // Marathon
	Keeps string // what it keeps in ZooKeeper: apps
	// Oldest is the first supported version, Newest an example of one.
	Oldest *version.Version
	Newest string

	// Unpackaged says that nobody makes packages of it.
	Unpackaged bool

	// HasLogin says that its API can require a password, so that the secret can close it.
	HasLogin bool

	Port, TLSPort int // defaults
	Table         func() *release.Table
	Component     release.Component // in that table
	// Block is an empty block of the framework, for its schema.
	Block Embedder
	// Names maps Marathon's names of flags to this software's, where they differ.
	Names map[string]string
	// Words says that switches take true or false. Marathon's switches have no value, but a
	// disable_ form.
	Words bool
	// NoHTTP is the flag that closes the plain port, with its value.
	NoHTTP [2]string

	// Directory is where versions before DirectoryUntil read a file for each flag; "" for none.
	Directory      string
	DirectoryUntil *version.Version

	// Leader and Info are paths of the API: who leads, and what is known of the framework.
	Leader, Info string
	// Headers says that an instance that forwards a request names the leader in a header of the
	// answer, and that no answer contains the framework's id.
	Headers bool
}

// flag returns this software's name for one of Marathon's flags. Other names stay as they are.
func (s *Software) flag(name string) string { return cmp.Or(s.Names[name], name) }

// variable is how a flag is given in the environment.
func (s *Software) variable(flag string) string {
	return s.prefix() + strings.ToUpper(s.flag(flag))
}

func (s *Software) prefix() string { return strings.ToUpper(s.Name) + "_" }

// Paths on the hosts. Tests of a framework look there.

// EnvironmentPath is the file with the flags.
func (s *Software) EnvironmentPath() string { return "/etc/default/" + s.Name }

// SecretsPath is the file with those that are sensitive.
func (s *Software) SecretsPath() string { return s.etc("secrets") }

// DropInPath is the unit's drop-in with the settings of one host.
func (s *Software) DropInPath() string {
	return "/etc/systemd/system/" + s.Name + ".service.d/clusterform.conf"
}

// RestartDelayPath is the drop-in that shortens the time between an exit and the next start.
func (s *Software) RestartDelayPath() string {
	return "/etc/systemd/system/" + s.Name + ".service.d/clusterform-restart.conf"
}

// UnitPath is the unit of a framework that no package brings.
func (s *Software) UnitPath() string { return "/etc/systemd/system/" + s.Name + ".service" }

func (s *Software) secretPath() string   { return s.etc("mesos-secret") }
func (s *Software) tlsDir() string       { return s.etc("ssl") } // for connections to Mesos
func (s *Software) pluginDir() string    { return s.etc("plugins") }
func (s *Software) pluginConfig() string { return s.etc("plugins.json") }
func (s *Software) etc(name string) string {
	return "/etc/" + s.Name + "/" + name
}

// runStore is where an instance reads its keystore. Only root may read the original, which
// is made before anything brings the user.
func (s *Software) runStore() string { return "/run/" + s.Name + "/keystore" }
