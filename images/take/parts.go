package take

import (
	"encoding/json"
	"maps"
	"path"
	"slices"

	"github.com/clusterform/clusterform/images/minimal"
)

// part is a Part while it is made.
type part struct {
	Part
	// own are the taken files of its origin. needed has them and the directories above them.
	own, needed map[*node]bool
}

func (p *part) need(n *node) {
	for ; n != nil && !p.needed[n]; n = n.parent {
		p.needed[n] = true
	}
}

func (p *part) act(a Action) { p.Actions = append(p.Actions, a) }

// finish turns the selection into parts.
func (s *selection) finish() {
	parts := map[origin]*part{}
	for o := cLibrary; o <= appFiles; o++ {
		parts[o] = &part{Part: Part{Origin: o.String()}, own: map[*node]bool{}, needed: map[*node]bool{}}
	}
	app, generated := parts[appFiles], parts[dependencies]
	for n := range s.taken {
		if _, replaced := s.written[n.path]; !replaced {
			p := parts[s.originOf(n)]
			p.own[n] = true
			p.need(n)
		}
	}
	app.KeepsTimes = len(app.own) > 0
	written := slices.Sorted(maps.Keys(s.written))
	for _, file := range written {
		generated.need(s.takenAbove(file, parts))
	}
	for _, p := range parts {
		for _, n := range s.root.children() {
			s.emit(p, n, false)
		}
	}
	for _, file := range written {
		generated.act(Action{Kind: Write, Path: file, Content: []byte(s.written[file].content)})
	}
	if s.tmp && s.target.find("/tmp") == nil {
		app.act(Action{Kind: MakeTemp, Path: "/tmp"})
	}
	for o := cLibrary; o < appFiles; o++ {
		if parts[o].Actions != nil {
			s.layer.Parts = append(s.layer.Parts, parts[o].Part)
		}
	}
	// Reasons name the programs, so they are in the last part: others are equal in different images.
	text, _ := json.Marshal(s.reasons(written)) // strings always can be
	app.act(Action{Kind: Write, Path: minimal.ReasonsFile(text, len(s.layer.Parts)+1), Content: text})
	s.layer.Parts = append(s.layer.Parts, app.Part)
}

// takenAbove returns the closest directory above a file that any part has, or nil. A generated file
// must not change its mode and owner.
func (s *selection) takenAbove(file string, parts map[origin]*part) *node {
	for dir := path.Dir(file); dir != "/"; dir = path.Dir(dir) {
		for _, p := range parts {
			if n := s.find(dir); p.needed[n] {
				return n
			}
		}
	}
	return nil
}

func (s *selection) reasons(written []string) minimal.Reasons {
	reasons := minimal.Reasons{}
	for _, n := range s.sorted() { // directories come before their content
		if why := s.taken[n].why; reasons.Of(n.path) != why {
			reasons[n.path] = why
		}
	}
	for _, file := range written {
		reasons[file] = s.written[file].why
	}
	return reasons
}

// emit adds the actions for a node and everything below it. present says that a directory above it
// was copied.
func (s *selection) emit(p *part, n *node, present bool) {
	switch {
	case !p.needed[n]:
		if present {
			p.act(Action{Kind: Remove, Path: n.path})
		}
		return
	case present:
	case s.walked[n] && p.own[n] || p.complete(n):
		p.act(Action{Kind: Copy, Path: n.path})
		present = true
	default:
		p.act(Action{Kind: MakeDir, Path: n.path, Mode: chmodBits(n.Mode), UID: n.UID, GID: n.GID})
	}
	for _, child := range n.children() {
		s.emit(p, child, present)
	}
}

// complete reports whether a node is needed with everything below it.
func (p *part) complete(n *node) bool {
	return p.needed[n] && !slices.ContainsFunc(n.children(), func(child *node) bool { return !p.complete(child) })
}
