package take

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"path"
	"slices"

	"github.com/clusterform/clusterform/images/minimal"
)

// part is a Part while it is made.
type part struct {
	Part
	// own are the taken files of its origin. needed has them and the directories above them.
	own, needed map[*node]bool
	// trimmed are directories that are cheaper to copy whole, and to remove from.
	trimmed map[*node]bool
	// shared are directories with installed packages of other parts, which are too large to copy and to remove from.
	shared map[*node]bool
	isLast bool
}

func (p *part) need(n *node) {
	for ; n != nil && !p.needed[n]; n = n.parent {
		p.needed[n] = true
	}
}

func (p *part) act(a Action) { p.Actions = append(p.Actions, a) }

// finish turns the selection into parts.
func (s *selection) finish() {
	spread, shared := s.spread(), map[*node]bool{}
	parts := map[string]*part{}
	var names []string // from the bottom
	for o := cLibrary; o <= appFiles; o++ {
		if names = append(names, o.String()); o == dependencies {
			names = append(names, slices.Compact(slices.Sorted(maps.Values(spread)))...)
		}
	}
	for _, name := range names {
		parts[name] = &part{Origin: name, KeepsTimes: s.keepsTimes && name != cLibrary.String(), shared: shared,
			own: map[*node]bool{}, needed: map[*node]bool{}, trimmed: map[*node]bool{},
			isLast: name == appFiles.String()}
	}
	partOf := func(n *node) *part { return parts[cmp.Or(spread[n], s.originOf(n).String())] }
	app, generated := parts[appFiles.String()], parts[dependencies.String()]
	for n := range s.taken {
		if _, replaced := s.written[n.path]; !replaced && s.moved[n] == "" {
			p := partOf(n)
			p.own[n] = true
			p.need(n)
			p.HasBytecode = p.HasBytecode || isBytecode(n) && !p.KeepsTimes && !p.isLast
		}
		for dir := n.parent; spread[n] != "" && dir != nil && !shared[dir]; dir = dir.parent {
			shared[dir] = spread[dir] == ""
		}
	}
	app.KeepsTimes = len(app.own) > 0
	written := slices.Sorted(maps.Keys(s.written))
	for _, file := range written {
		generated.need(s.takenAbove(file, parts))
	}
	for _, p := range parts {
		for _, n := range s.root.children() {
			if s.request.Shrink != nil {
				s.estimate(p, n)
			}
			s.emit(p, n, false)
		}
	}
	for _, n := range s.sorted() {
		if to := s.moved[n]; to != "" {
			partOf(n).act(Action{Kind: Copy, Path: n.path, To: to, Age: s.age(n)})
		}
	}
	for _, file := range written {
		generated.act(Action{Kind: Write, Path: file, Content: []byte(s.written[file].content)})
	}
	if s.tmp && s.target.find("/tmp") == nil {
		app.act(Action{Kind: MakeTemp, Path: "/tmp"})
	}
	for _, name := range names[:len(names)-1] {
		if parts[name].Actions != nil {
			s.layer.Parts = append(s.layer.Parts, parts[name].Part)
		}
	}
	if s.removed != nil {
		app.act(Action{Kind: Write, Path: minimal.RemovedFile, Content: s.removed})
	}
	// Reasons name the programs, so they are in the last part: others are equal in different images.
	text, _ := json.Marshal(s.reasons(written)) // strings always can be
	app.act(Action{Kind: Write, Path: minimal.ReasonsFile(text, len(s.layer.Parts)+1), Content: text})
	s.layer.Parts = append(s.layer.Parts, app.Part)
}

// takenAbove returns the closest directory above a file that any part has, or nil. A generated file
// must not change its mode and owner.
func (s *selection) takenAbove(file string, parts map[string]*part) *node {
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
	case (s.walked[n] && p.own[n] && !p.shared[n] || p.trimmed[n]) && (p.isLast || !s.isAboveWritten(n)), p.complete(n):
		p.act(Action{Kind: Copy, Path: n.path, Age: s.age(n)})
		present = true
	default:
		p.act(Action{Kind: MakeDir, Path: n.path, Mode: chmodBits(n.Mode), UID: n.UID, GID: n.GID})
	}
	for _, child := range n.children() {
		s.emit(p, child, present)
	}
}

// age counts the last steps of the stage that write nothing in or above a node.
func (s *selection) age(n *node) int {
	for age, paths := range s.stage.Written {
		for _, file := range paths {
			end, links := s.resolve(file)
			if end == nil || end == s.root || links != nil {
				return age
			}
			if n.isIn(end) || end.isIn(n) {
				return age
			}
		}
	}
	return len(s.stage.Written)
}

// isAboveWritten reports whether the last steps of the stage write into a directory. A part that copied it whole would
// be made again for each commit.
func (s *selection) isAboveWritten(n *node) bool {
	return slices.ContainsFunc(slices.Concat(s.stage.Written...), func(file string) bool {
		end := s.find(file)
		return end != nil && end.isIn(n)
	})
}

// isIn reports whether a node is a directory, or is below it.
func (n *node) isIn(dir *node) bool { return within(n, func(above *node) bool { return above == dir }) }

// complete reports whether a node is needed with everything below it.
func (p *part) complete(n *node) bool {
	return p.needed[n] && !slices.ContainsFunc(n.children(), func(child *node) bool { return !p.complete(child) })
}

// The work of a builder, in bytes that it copies in the same time.
const (
	fileCost   = 30e3
	actionCost = 500e3
)

// estimate sets trimmed. It returns the work for copying a node whole, for removing from that copy what the part
// doesn't need, and for the cheapest way to the same result. Only a whole copy keeps hard links.
func (s *selection) estimate(p *part, n *node) (whole, trim, least float64) {
	whole, least = fileCost+float64(n.bytes()), actionCost
	if n.Alias {
		least += 100 * float64(n.Size) // a second copy also stays in the image
	}
	for _, child := range n.children() {
		w, t, l := s.estimate(p, child)
		whole, trim, least = whole+w, trim+t, least+l
	}
	switch {
	case !p.needed[n] && n.Link != "" && s.stage.RemovesTargets:
		return whole, math.Inf(1), 0
	case !p.needed[n]:
		return whole, actionCost, 0
	case !n.Mode.IsDir():
		return whole, 0, least + whole
	}
	p.trimmed[n] = actionCost+whole+trim < least
	return whole, trim, min(least, actionCost+whole+trim)
}
