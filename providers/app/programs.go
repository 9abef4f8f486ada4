package app

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
)

// mostWords bounds the search in a long script.
const mostWords = 100

var commandWord = lazy.Compile(`[\w./+-]+`)

// HostPrograms returns the words in the command of an app without an image that could name programs of its hosts. Only
// a host can tell which of them do.
func (r Resource) HostPrograms() []string {
	starter, tells := r.App.(Starter)
	if !tells || len(r.App.Images()) > 0 {
		return nil
	}
	start := starter.Starts("")
	words := commandWord.FindAllString(start.Entrypoint+" "+strings.Join(start.Args, " "), mostWords)
	return providers.SortedSet(slices.DeleteFunc(words, func(w string) bool { return w[0] == '-' || w[0] == '.' }))
}
