package providers

import (
	"fmt"
	"reflect"
	"strings"
)

// Reach is how an argument leads beyond the hosts of a configuration, which a rehearsal isolates. The tag of its field
// lists them: reaches:"url". In a structured value, KIND:KEY is about the texts under that key: reaches:"url:uri".
type Reach struct {
	Kind ReachKind
	Key  string
}

// ReachKind is a word of the tag reaches.
type ReachKind string

const (
	ReachesURL      ReachKind = "url"      // a file that hosts download
	ReachesTree     ReachKind = "tree"     // the URL of a repository
	ReachesImage    ReachKind = "image"    // an image that hosts pull
	ReachesRegistry ReachKind = "registry" // the beginning of the names of such images
	ReachesPlain    ReachKind = "plain"    // a registry that hosts use without TLS, or without checking it
	ReachesTag      ReachKind = "tag"      // where an image is pushed
	ReachesServer   ReachKind = "server"   // on one of the hosts, or elsewhere
	ReachesExisting ReachKind = "existing" // a system that the configuration doesn't install
	ReachesBuilder  ReachKind = "builder"  // the address of a builder, and what belongs to it
	// ReachesByCertificate is for a nested block whose certificate and ca name the addresses of hosts.
	ReachesByCertificate ReachKind = "certificate"
	// ReachesNothing is for an argument that only looks like these, and for the parts of an image that only make it.
	ReachesNothing ReachKind = "nothing"
)

// InRehearsal says what a rehearsal does with each kind, for the reference; "" if nothing.
var InRehearsal = map[ReachKind]string{
	ReachesURL:           "the test hosts are allowed to download from this URL",
	ReachesTree:          "the test hosts are allowed to download from this URL and below it",
	ReachesImage:         "the test hosts are allowed to pull the image",
	ReachesRegistry:      "the test hosts are allowed to pull from the registry",
	ReachesPlain:         "images from its insecure registries are also read without TLS",
	ReachesTag:           "the image goes to a registry of the test",
	ReachesServer:        "the block is left out unless this names one of the hosts",
	ReachesExisting:      "the block is left out",
	ReachesBuilder:       "a builder on another machine is replaced by the local one",
	ReachesByCertificate: "the certificate is issued again for the hosts of the test",
	ReachesNothing:       "",
}

// reachesOf reads the tag of a field.
func reachesOf(f reflect.StructField) (all []Reach) {
	for word := range strings.FieldsSeq(f.Tag.Get("reaches")) {
		kind, key, _ := strings.Cut(word, ":")
		if _, known := InRehearsal[ReachKind(kind)]; !known {
			panic(fmt.Sprintf("%s: the tag reaches doesn't accept %q", f.Name, kind))
		}
		all = append(all, Reach{ReachKind(kind), key})
	}
	return all
}
