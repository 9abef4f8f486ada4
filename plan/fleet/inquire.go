package fleet

import "github.com/clusterform/clusterform/plan"

// mostRounds ends an inquiry whose answers always lead to new questions.
const mostRounds = 64

// Source adds the answers of some lanes to the facts that a pure function sees.
type Source struct {
	Covers func(lane string) bool
	Read   func(map[string][]plan.Query)
}

// Inquire calls a pure function, reads what it has missed, and repeats that until it misses nothing new. No query is
// sent twice, so a silent lane ends it too. A source is only used when those before it have nothing to read.
func Inquire(call func() plan.Missing, sources ...Source) {
	tried := map[[2]string]bool{}
	for round, again := 0, true; again; round++ {
		missing := call()
		again = false
		for _, s := range sources {
			more := map[string][]plan.Query{}
			for lane, qs := range missing {
				for _, q := range qs {
					if at := [2]string{lane, q.Key()}; !tried[at] && s.Covers(lane) {
						tried[at], more[lane] = true, append(more[lane], q)
					}
				}
			}
			if again = len(more) > 0 && round < mostRounds; again {
				s.Read(more)
				break
			}
		}
	}
}
