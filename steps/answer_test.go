package steps

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

var tasksQuery, agentsQuery = Ask{Path: "/tasks"}, Ask{Path: "/slaves"}

func okAnswer(body string) HTTPFact { return HTTPFact{Status: 200, Body: []byte(body)}.Keeping() }

// With the defaults of encoding/json/v2, the first answer has no tasks, and the others are errors.
func TestDecodeIsLenient(t *testing.T) {
	type task struct{ ID, SlaveID string }
	for body, want := range map[string]task{
		`{"tasks": [{"id": "a", "slaveId": "b"}]}`: {"a", "b"},
		`{"tasks": [{"id": "a", "id": "b"}]}`:      {ID: "b"},
		"{\"tasks\": [{\"id\": \"caf\xe9\"}]}":     {ID: "caf\ufffd"},
		`{"tasks": [{"id": "a", "slave_id": {}}]}`: {ID: "a"},
	} {
		got, err := tasksQuery.Decode[struct{ Tasks []task }](plan.Facts{tasksQuery.Key(): okAnswer(body)})
		if err != nil || len(got.Tasks) != 1 || got.Tasks[0] != want {
			t.Errorf("%s: got %+v, %v", body, got, err)
		}
	}
}

func TestDecodeTellsFailuresApart(t *testing.T) {
	for _, c := range []struct {
		answer any
		want   error
	}{
		{nil, ErrNotAsked},
		{HTTPFact{Status: 200, Body: []byte("[]"), Error: "the answer broke off"}, NoAnswerError("")},
		{HTTPFact{Status: 503, Body: []byte("[]")}, StatusError{}},
		{okAnswer(""), UnreadableError{}},
		{okAnswer("<html>"), UnreadableError{}},
		{okAnswer("{}"), UnreadableError{}},
		{okAnswer("[]"), nil},
	} {
		_, err := tasksQuery.Decode[[]string](plan.Facts{tasksQuery.Key(): c.answer})
		if reflect.TypeOf(err) != reflect.TypeOf(c.want) {
			t.Errorf("%+v: got %T, want %T", c.answer, err, c.want)
		}
	}
}

func TestAnswersKeepWhatIsDerived(t *testing.T) {
	f := plan.Facts{tasksQuery.Key(): okAnswer("[1]"), agentsQuery.Key(): okAnswer("[2]")}
	first, _ := tasksQuery.Decode[[]int](f)
	again, _ := tasksQuery.Decode[[]int](f)
	own, _ := tasksQuery.DecodeCopy[[]int](f)
	if &first[0] != &again[0] || &first[0] == &own[0] {
		t.Error("Decode must share its value, and DecodeCopy must not")
	}
	computed := 0
	derive := func(key string) int {
		return Derive(f, key, func() int { computed++; return computed }, tasksQuery, agentsQuery)
	}
	got := []int{derive("a"), derive("a"), derive("b")}
	for _, q := range []Ask{tasksQuery, agentsQuery} {
		f[q.Key()] = okAnswer("[3]")
		got = append(got, derive("a"), derive("a"))
	}
	if want := []int{1, 1, 2, 3, 3, 4, 4}; !reflect.DeepEqual(got, want) {
		t.Errorf("got the results %v, want %v", got, want)
	}
}

func FuzzUntypedValues(f *testing.F) {
	for _, seed := range []string{`{"a": [1, -2.5e3, "\u00e9", null, true, false, {}, []], "a": {"b": 1}}`,
		`[1,]`, `{"a"`, `1e999`, "\"\xff\"", ``, `null`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var want any
		refused := json.Unmarshal(text, &want)
		got, err := DecodePart[any](text)
		if (err == nil) != (refused == nil) || err == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("got %#v, %v; encoding/json has %#v, %v", got, err, want, refused)
		}
	})
}
