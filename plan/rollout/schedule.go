package rollout

import (
	"slices"

	"github.com/clusterform/clusterform/plan/graph"
)

// Schedule decides what may run next. It is bookkeeping over a graph of items and barriers,
// and is for one goroutine.
type Schedule struct {
	// Items may be updated until they are handed out, when their cost is known better.
	Items  []Item
	Groups []*State
	// Busy are lanes on which something is being done: nothing else is begun there.
	Busy map[string]bool
	// Pauses makes a barrier between two batches wait for Resume, so that the walk can pause
	// and check the members.
	Pauses bool

	order *graph.Graph
	deg   []int32 // edges not satisfied yet, by node
	todo  []bool  // items still to be run
	// failedBy is, for items that will not run, the node whose failure is why.
	failedBy map[int]int
	ready    map[string][]int // by lane: items that may run now, in order
	lanes    []string         // that have such items, sorted
	flying   []bool           // handed out already
	left     int

	group   map[string]*State
	between map[int]*State // by barrier between two batches of its rollout
	stops   map[int]bool   // barriers that always wait for Resume
	paused  map[int]bool
	resumed map[int]bool
}

// Batch is what one lane may do in one message.
type Batch struct {
	Lane  string
	Nodes []int
	After [][]int // by position: earlier positions it depends on
	// began are the groups whose members on the lane are first disturbed by it.
	began []*State
}

// NewSchedule begins a run of all items that are to be done. It waits at each of the barriers in stops.
func NewSchedule(order *graph.Graph, items []Item, groups []*Group, stops ...int) *Schedule {
	s := &Schedule{Items: items, Busy: map[string]bool{}, order: order, deg: order.Degrees(), todo: make([]bool, len(items)), flying: make([]bool, len(items)),
		failedBy: map[int]int{}, ready: map[string][]int{}, stops: map[int]bool{},
		group: map[string]*State{}, between: map[int]*State{}, paused: map[int]bool{}, resumed: map[int]bool{}}
	for _, n := range stops {
		s.stops[n] = true
	}
	for _, g := range groups {
		c := newState(g)
		s.group[g.Name], s.Groups = c, append(s.Groups, c)
		for _, b := range g.barriers {
			s.between[b] = c
		}
	}
	for n, it := range items {
		if it.Todo {
			s.todo[n] = true
			s.left++
		}
	}
	var free []int
	for n := range s.deg {
		if s.deg[n] == 0 {
			free = append(free, n)
		}
	}
	s.release(free)
	return s
}

// Todo reports whether an item is still to be run.
func (s *Schedule) Todo(n int) bool { return n < len(s.todo) && s.todo[n] }

// Skipped reports whether a failure keeps an item from running.
func (s *Schedule) Skipped(n int) bool {
	_, skipped := s.failedBy[n]
	return skipped
}

// Remaining is how many items are still to be run.
func (s *Schedule) Remaining() int { return s.left }

// Ready are the lanes that have something to do now, sorted.
func (s *Schedule) Ready() []string { return slices.Clone(s.lanes) }

// setReady replaces the items that may run now on a lane.
func (s *Schedule) setReady(lane string, items []int) {
	switch at, listed := slices.BinarySearch(s.lanes, lane); {
	case len(items) > 0 && !listed:
		s.lanes = slices.Insert(s.lanes, at, lane)
	case len(items) == 0 && listed:
		s.lanes = slices.Delete(s.lanes, at, at+1)
	}
	s.ready[lane] = items
}

// Group is the state of the group with this name, nil for none.
func (s *Schedule) Group(name string) *State { return s.group[name] }

// groupsOf returns the groups that a node is worked on for.
func (s *Schedule) groupsOf(n int) (out []*State) {
	if n >= len(s.Items) {
		return nil
	}
	for _, name := range s.Items[n].Groups {
		if c := s.group[name]; c != nil {
			out = append(out, c)
		}
	}
	return out
}

// in reports whether a node is worked on for a group.
func (s *Schedule) in(n int, c *State) bool {
	return n >= 0 && n < len(s.Items) && slices.Contains(s.Items[n].Groups, c.Name)
}

// release takes nodes without open edges: items to be run become ready, all others are
// passed on at once.
func (s *Schedule) release(free []int) {
	for len(free) > 0 {
		n := free[0]
		free = free[1:]
		if s.Skipped(n) {
			continue
		}
		if s.waits(n) {
			s.paused[n] = true
			continue
		}
		if s.Todo(n) {
			if lane := s.Items[n].Lane; !s.flying[n] {
				s.setReady(lane, insert(s.ready[lane], n))
			}
			continue
		}
		free = append(free, s.satisfy(n)...)
	}
}

// satisfy removes the edges after a node, and returns the nodes that were waiting for nothing
// else.
func (s *Schedule) satisfy(n int) []int {
	var free []int
	for _, m := range s.order.Next(n) {
		if s.deg[m]--; s.deg[m] == 0 {
			free = append(free, int(m))
		}
	}
	return free
}

// insert puts a node before the higher ones at the end of a list.
func insert(list []int, n int) []int {
	at := len(list)
	for at > 0 && list[at-1] > n {
		at--
	}
	return slices.Insert(list, at, n)
}

// waits reports whether a pause or a check of the members is due at a barrier.
func (s *Schedule) waits(n int) bool {
	if s.stops[n] {
		return !s.resumed[n]
	}
	c := s.between[n]
	return c != nil && s.Pauses && (c.Pause > 0 || c.Watched) && !s.resumed[n] && len(c.begun) > 0 && s.left > 0
}

// Paused reports whether a barrier between two batches waits for Resume.
func (s *Schedule) Paused(barrier int) bool { return s.paused[barrier] }

// Resume lets what comes after a barrier begin.
func (s *Schedule) Resume(n int) {
	if s.paused[n] {
		delete(s.paused, n)
		s.resumed[n] = true
		s.release([]int{n})
	}
}

// Finish records how an item ended. After a failure nothing that comes after it runs; what
// is skipped is returned.
func (s *Schedule) Finish(n int, ok bool) (skipped []int) {
	s.todo[n] = false
	s.left--
	for _, c := range s.groupsOf(n) {
		lane := s.Items[n].Lane
		if c.open[lane]--; c.open[lane] == 0 {
			c.most++
		}
		c.bound = c.bound || c.most >= c.Need && c.count() >= c.Need
	}
	if !ok {
		return s.fail(n)
	}
	s.release(s.satisfy(n))
	return nil
}

// Next takes the batch that a lane may do now, nil when there is none: all that is ready there,
// then what becomes ready by doing that, and so on. This keeps similar items next to each
// other, such as directories before the files in them, so that they can be done together. After
// a heavy item come only items that can be combined with it.
func (s *Schedule) Next(lane string) *Batch {
	if s.Busy[lane] || len(s.ready[lane]) == 0 {
		return nil
	}
	b := &Batch{Lane: lane}
	over := map[int32]int32{} // edges satisfied within the batch
	from := map[int][]int{}   // node passed on -> positions it stands for
	queue := append([]int(nil), s.ready[lane]...)
	var later []int // become ready by what is in the queue
	var heavy *Item // is in the batch
	s.setReady(lane, nil)
	for len(queue)+len(later) > 0 {
		if len(queue) == 0 {
			queue, later = later, nil
		}
		n := queue[0]
		queue = queue[1:]
		origin := from[n]
		if s.Skipped(n) || s.waits(n) || s.Todo(n) && s.Items[n].Leads && len(origin) > 0 {
			continue
		}
		if s.Todo(n) && s.held(n) || heavy != nil && !(s.Todo(n) && heavy.Joint != "" && heavy.Joint == s.Items[n].Joint) {
			// What was ready stays so; what this batch would release comes with a later one.
			if s.Todo(n) && s.deg[n] == 0 {
				s.setReady(lane, append(s.ready[lane], n))
			}
			continue
		}
		if s.Todo(n) {
			s.handOut(b, n)
			b.Nodes = append(b.Nodes, n)
			b.After = append(b.After, origin)
			origin = []int{len(b.Nodes) - 1}
			if s.Items[n].Heavy {
				heavy = &s.Items[n]
				continue
			}
		}
		for _, m := range s.order.Next(n) {
			over[m]++
			from[int(m)] = union(from[int(m)], origin)
			if over[m] == s.deg[m] && (!s.Todo(int(m)) || s.Items[m].Lane == lane) {
				later = insert(later, int(m))
			}
		}
	}
	if len(b.Nodes) == 0 {
		return nil
	}
	s.Busy[lane] = true
	return b
}

func union(a, b []int) []int {
	for _, x := range b {
		if !slices.Contains(a, x) {
			a = append(a, x)
		}
	}
	return a
}

// held reports whether an item belongs to a member that must not be begun now.
func (s *Schedule) held(n int) bool {
	holds := func(c *State) bool { return c.holds(s.Items[n].Lane) }
	return !s.Items[n].Preinstall && slices.ContainsFunc(s.groupsOf(n), holds)
}

// handOut notes that an item is being worked on.
func (s *Schedule) handOut(b *Batch, n int) {
	s.flying[n] = true
	for _, c := range s.groupsOf(n) {
		if !s.Items[n].Preinstall && !c.begun[b.Lane] {
			c.begun[b.Lane], b.began = true, append(b.began, c)
		}
	}
}

// Withdraw takes back a batch that was handed out and not begun.
func (s *Schedule) Withdraw(b *Batch) {
	s.Busy[b.Lane] = false
	for _, c := range b.began {
		delete(c.begun, b.Lane)
	}
	for _, n := range b.Nodes {
		if s.flying[n] = false; s.todo[n] && s.deg[n] == 0 {
			s.setReady(b.Lane, insert(s.ready[b.Lane], n))
		}
	}
}
