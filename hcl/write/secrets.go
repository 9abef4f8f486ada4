package write

import (
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/providers"
)

// secretMember reports whether a text in an object looks like a secret. The fields of an API, such as secret, only
// refer to secrets, so their names don't count.
func secretMember(p place, name, value string) bool {
	if !p.texts && !strings.EqualFold(name, "password") {
		name = ""
	}
	return guess.Setting(name, value)
}

// entrypointOf knows the programs that may get a container's arguments. The name of its image often is one of them.
func entrypointOf(body providers.Body) (c guess.Command) {
	addEntrypoint(&c, body)
	return c
}

func addEntrypoint(c *guess.Command, body providers.Body) {
	for name, attr := range body.Attrs {
		switch value := attr.Value; {
		case name == "image":
			repository, _, _ := strings.Cut(path.Base(plainText(value)), ":")
			c.AddProgram(strings.TrimSuffix(repository, "@sha256"))
		case name == "entrypoint" && !value.IsMarked() && !value.IsNull() && value.CanIterateElements():
			for _, word := range value.AsValueSlice() {
				c.AddProgram(plainText(word))
			}
		}
	}
	for _, inner := range body.Blocks {
		addEntrypoint(c, inner.Body)
	}
}
