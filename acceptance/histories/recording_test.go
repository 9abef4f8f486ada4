package histories

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/ssh"
)

// recording is lanes that save what the live ones answer to a command, below the working directory. Without live
// ones, they repeat it.
type recording struct {
	command string
	live    plan.Lanes
}

// registerFacts lists the types of answers. A missing one fails the recording with its name.
var registerFacts = sync.OnceFunc(func() {
	for _, fact := range []any{steps.FileFact{}, steps.ListingFact{}, steps.PackageFact{}, steps.ServiceFact{},
		steps.ProcessFact{}, steps.LoginFact{}, steps.SystemFact{}, steps.UserFact{}, steps.GroupFact{},
		steps.SysctlFact{}, steps.OutputFact{}, steps.RanFact{}, steps.HTTPFact{}, steps.TCPFact{}, steps.ClockFact{},
		steps.SearchFact{}, steps.KeptFact{}, steps.CasualtiesFact{}} {
		gob.Register(fact)
	}
})

func (recording) Join(string, plan.MemberRef) {}

func (recording) Execute(context.Context, string, string, ssh.Terminal) (int, error) {
	return 0, errors.ErrUnsupported
}

func (r recording) Open(ctx context.Context, name string) (_ plan.Lane, err error) {
	registerFacts()
	l := recordedLane{prefix: filepath.Join("answers", r.command, name)}
	if r.live != nil {
		l.Lane, err = r.live.Open(ctx, name)
	}
	return l, err
}

type recordedLane struct {
	plan.Lane        // nil when it repeats
	prefix    string // of its files
}

// recordedReading has its facts in the order of the queries, as a host sends them.
type recordedReading struct {
	Facts  []any
	Ledger []byte
}

func (l recordedLane) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	keys := make([]string, len(qs))
	digest := crc32.NewIEEE()
	for i, q := range qs {
		keys[i] = q.Key()
		io.WriteString(digest, keys[i])
	}
	file := fmt.Sprint(l.prefix, "-", digest.Sum32())
	if l.Lane == nil {
		return loadReading(file, keys)
	}
	r, err := l.Lane.Read(ctx, qs)
	return r, errors.Join(err, saveReading(file, keys, r))
}

func saveReading(file string, keys []string, r plan.Reading) error {
	saved := recordedReading{Ledger: r.Ledger}
	for _, key := range keys {
		saved.Facts = append(saved.Facts, r.Facts[key])
	}
	var data bytes.Buffer
	if err := gob.NewEncoder(&data).Encode(saved); err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, data.Bytes(), 0o644))
}

func loadReading(file string, keys []string) (plan.Reading, error) {
	f, err := os.Open(file)
	if err != nil {
		return plan.Reading{}, err
	}
	defer f.Close()
	var saved recordedReading
	if err := gob.NewDecoder(f).Decode(&saved); err != nil {
		return plan.Reading{}, err
	}
	r := plan.Reading{Facts: make(plan.Facts, len(keys)), Ledger: saved.Ledger}
	for i, key := range keys {
		r.Facts[key] = saved.Facts[i]
		if answer, is := saved.Facts[i].(steps.HTTPFact); is {
			r.Facts[key] = answer.Keeping()
		}
	}
	return r, nil
}

func (recordedLane) States(ops []plan.Operation, facts plan.Facts) []plan.ReplacedObject {
	return steps.States(ops, facts)
}

func (recordedLane) Close() error { return nil }
