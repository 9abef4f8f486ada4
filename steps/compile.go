package steps

import (
	"errors"
	"fmt"
	"path"

	"github.com/clusterform/clusterform/plan"
)

// Paths are where clusterform keeps things on a host.
type Paths struct {
	Dir    string // the directory of one configuration, /var/lib/clusterform/NAME
	Ledger string // within Dir
	Backup string // within Dir: replaced files
	Stage  string // where uploads arrive; a file is named by its SHA-256
}

// PathsFor are the usual places for a configuration of that name. stage is the
// directory that uploads arrive in, chosen by who uploads.
func PathsFor(name, stage string) Paths {
	dir := "/var/lib/clusterform/" + name
	return Paths{Dir: dir, Ledger: dir + "/ledger.json", Backup: dir + "/backup", Stage: stage}
}

// Remote reports whether a query is about the network as seen from the host: the
// lane answers it itself, through its connection, and CompileRead leaves it out.
func Remote(q plan.Query) bool {
	switch q.(type) {
	case HTTP, TCP, Ask:
		return true
	}
	return false
}

// errLane rejects an operation that isn't carried out by a shell.
var errLane = errors.New("this operation is carried out by the lane, not by a shell")

// scripted is an operation that a shell carries out. Its script is only valid without an error.
type scripted interface{ script() (string, error) }

// CompileOp renders one operation as a script for an Item. It relies on the
// library (Message.Encode adds what it uses) and on the variables that
// CompileBatch sets. WaitFor, Relay, Borrower, Call and Delegate are not shell; of a WriteFile
// with an Upload it moves into place what the lane has brought to Paths.Stage.
func CompileOp(op plan.Operation) (string, error) {
	switch o := op.(type) {
	case Borrower, WaitFor, Relay, Call, Delegate, Tunnel, Reboot, Pipe:
		return "", errLane
	case Expander:
		return compileExpander(o)
	case scripted:
		script, err := o.script()
		if err != nil {
			return "", err
		}
		return script, nil
	}
	return "", fmt.Errorf("%T isn't an operation of a host", op)
}

// CompileRead renders all queries of a host, and the reading of its ledger, as
// one message that changes nothing there, and returns the function that turns
// the results into facts. Queries that are Remote are left out. Where something
// could not be read, its fact says so; an error means that the ledger could not,
// or that the answer is incomplete, or that a query is of an unknown type.
//
// The digests of files may be those that an apply noted, see DigestCache.
func CompileRead(qs []plan.Query, ledgerPath string) (Message, func([]Result) (plan.Reading, error)) {
	return compileRead(qs, ledgerPath, nil)
}

func compileRead(qs []plan.Query, ledgerPath string, seen *DigestCache) (Message,
	func([]Result) (plan.Reading, error)) {
	r := &reader{ledger: ledgerPath, seen: map[string]bool{}, found: seen}
	r.msg.Vars = map[string]string{"cf_known": ""}
	if ledgerPath != "" && seen == nil {
		r.msg.Vars["cf_known"] = listOfDigests(ledgerPath)
	}
	backup := path.Join(path.Dir(ledgerPath), "backup")
	var made []func(plan.Facts) // facts that are made of others
	for _, q := range qs {
		switch q := q.(type) {
		case Kept:
			for _, f := range q.files(backup) {
				r.ask(f)
			}
			made = append(made, func(f plan.Facts) { f[q.Key()] = q.answer(backup, f) })
		case Ran:
			record, told := q.files(ledgerPath)
			r.ask(record)
			r.ask(told)
			made = append(made, func(f plan.Facts) { f[q.Key()] = q.answer(ledgerPath, f) })
		default:
			if !Remote(q) {
				r.ask(q)
			}
		}
	}
	r.compile()
	return r.msg, func(rs []Result) (plan.Reading, error) {
		got, err := r.read(rs)
		if err == nil {
			for _, add := range made {
				add(got.Facts)
			}
		}
		return got, err
	}
}
