package sandbox

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/mesos/message"
)

func TestBytesOfAnAgentStay(t *testing.T) {
	var part message.FilePart
	err := json.Unmarshal([]byte("{\"data\":\"Gr\xfc\xdfe \\\"\\u0001\\ud83d\\ude00\\\\n\\n\",\"offset\":3}"), &part)
	if want := "Gr\xfc\xdfe \"\x01\U0001f600\\n\n"; err != nil || string(part.Data) != want {
		t.Errorf("%q, %v; want %q", part.Data, err, want)
	}
}

func TestRotationLosesNoByte(t *testing.T) {
	long := strings.Repeat("0123456789\n", page/5)
	// Each step has the log and its previous part, at the time of a reading.
	for name, c := range map[string]struct {
		steps [][2]string
		want  string
	}{
		"it grows":             {[][2]string{{"a\n"}, {"a\n"}, {"a\n" + long}}, "a\n" + long},
		"it is emptied":        {[][2]string{{"first\n"}, {""}, {"b\n"}}, "first\nb\n"},
		"it has grown again":   {[][2]string{{"a\n"}, {"second\n"}}, "a\nsecond\n"},
		"unread lines go away": {[][2]string{{"a\n"}, {"c\n", "a\n" + long}}, "a\n" + long + "c\n"},
		"an older part stays":  {[][2]string{{"a\n", "old\n"}, {"c\n", "old\n"}}, "a\nc\n"},
	} {
		var at cursor
		got := ""
		for _, step := range c.steps {
			for more := true; more; {
				file := map[string]string{"": step[0], rotated: step[1]}[at.suffix]
				file = file[min(len(file), at.at-len(at.seen)):]
				fresh, moved := at.advance([]byte(file[:min(len(file), page)]))
				got, more = got+string(fresh), moved || len(fresh) > 0
			}
		}
		if got != c.want {
			t.Errorf("%s: read %.40q, want %.40q", name, got, c.want)
		}
	}
}
