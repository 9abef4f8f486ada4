package steps

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/clusterform/clusterform/plan"
)

// This file is the one reader of the JSON that APIs answer.

// ErrNotAsked is the error of a query that the facts lack.
var ErrNotAsked = errors.New("it wasn't asked")

// NoAnswerError says why no answer arrived.
type NoAnswerError string

func (e NoAnswerError) Error() string { return string(e) }

// StatusError is an answer whose status isn't 2xx.
type StatusError struct {
	Status int
	Body   string
}

func (e StatusError) Error() string { return fmt.Sprint("the answer was ", e.Status) }

// UnreadableError is an answer that isn't the expected JSON.
type UnreadableError struct{ Err error }

func (e UnreadableError) Error() string { return "its answer is unreadable: " + e.Err.Error() }

// Err returns a NoAnswerError, a StatusError or nil.
func (f HTTPFact) Err() error {
	switch {
	case f.Error != "":
		return NoAnswerError(f.Error)
	case !f.Succeeded():
		return StatusError{f.Status, string(f.Body)}
	}
	return nil
}

// Keeping returns the fact with room for what is decoded from it. Lanes call it once the body is complete.
func (f HTTPFact) Keeping() HTTPFact {
	f.kept = new(sync.Map)
	return f
}

// Decode returns the answer as a T. The fact keeps that value for all callers, so none may change it. The error is
// ErrNotAsked, a NoAnswerError, a StatusError or an UnreadableError.
func (q Ask) Decode[T any](f plan.Facts) (T, error) { return decodeOnce[T](q.In(f)) }

// Decode is that of Ask.
func (q HTTP) Decode[T any](f plan.Facts) (T, error) { return decodeOnce[T](q.In(f)) }

// DecodeCopy is Decode for a caller that changes the value, or has the only use for a large one.
func (q Ask) DecodeCopy[T any](f plan.Facts) (T, error) { return decodeAnswer[T](q.In(f)) }

func decodeOnce[T any](answer HTTPFact, asked bool) (T, error) {
	type result struct {
		value T
		err   error
	}
	r := once(answer.kept, nil, func() (r result) {
		r.value, r.err = decodeAnswer[T](answer, asked)
		return r
	})
	return r.value, r.err
}

func decodeAnswer[T any](answer HTTPFact, asked bool) (none T, _ error) {
	if !asked {
		return none, ErrNotAsked
	}
	if err := answer.Err(); err != nil {
		return none, err
	}
	return DecodePart[T](answer.Body)
}

// DecodePart decodes a part of an answer that was left as raw JSON. Its error is an UnreadableError; the value then
// has the members whose types fit.
func DecodePart[T any](text []byte) (v T, _ error) {
	if err := json.Unmarshal(text, &v, ofAnswers); err != nil {
		return v, UnreadableError{err}
	}
	return v, nil
}

// ofAnswers are lenient, as the programs that answer are. Above all, names match in any case: most of our fields
// have no tag, and would otherwise stay empty without an error.
var ofAnswers = json.JoinOptions(jsonv1.DefaultOptionsV1(),
	json.WithUnmarshalers(json.UnmarshalFromFunc(func(d *jsontext.Decoder, v *any) (err error) {
		*v, err = readAny(d)
		return err
	})))

// readAny is the fast way to untyped values, such as apps. The library only takes it if it may reject duplicate names.
func readAny(d *jsontext.Decoder) (any, error) {
	token, err := d.ReadToken()
	switch token.Kind() {
	case '{':
		object := map[string]any{}
		for err == nil && d.PeekKind() != '}' {
			if token, err = d.ReadToken(); err == nil {
				name := token.String() // the next read ends the token's life
				object[name], err = readAny(d)
			}
		}
		return object, closed(d, err)
	case '[':
		list := []any{}
		for err == nil && d.PeekKind() != ']' {
			var element any
			element, err = readAny(d)
			list = append(list, element)
		}
		return list, closed(d, err)
	case '"':
		return token.String(), nil
	case '0':
		return token.Float()
	case 't', 'f':
		return token.Bool(), nil
	}
	return nil, err
}

// closed reads the end of an object or a list, unless there is an error already.
func closed(d *jsontext.Decoder, err error) error {
	if err == nil {
		_, err = d.ReadToken()
	}
	return err
}

// Derive computes a value from the answers to some queries, such as an index that the diffs of all apps use. The
// answers keep it by its type and a comparable key, so no caller may change it.
func Derive[T any](f plan.Facts, key any, compute func() T, from ...plan.Query) T {
	var kept *sync.Map
	for _, q := range from {
		switch answer, _ := f[q.Key()].(HTTPFact); {
		case len(answer.Body) == 0:
		case answer.kept == nil:
			return compute()
		case kept == nil:
			kept = answer.kept
		default: // each combination of answers has its own room
			kept = once(kept, answer.kept, func() *sync.Map { return new(sync.Map) })
		}
	}
	return once(kept, key, compute)
}

// once keeps what compute returns, unless kept is nil.
func once[T any](kept *sync.Map, key any, compute func() T) T {
	if kept == nil {
		return compute()
	}
	at := [2]any{reflect.TypeFor[T](), key}
	get, known := kept.Load(at)
	if !known {
		get, _ = kept.LoadOrStore(at, sync.OnceValue(compute))
	}
	return get.(func() T)()
}
