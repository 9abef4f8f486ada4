package workloads

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestEscaped(t *testing.T) {
	for text, want := range map[string]string{"$A ${B} $": "$A ${B} $", "$(date)": "$$(date)",
		"$$": "$$$", "$$(a)": "$$$$(a)"} {
		if got := escaped(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

func TestCause(t *testing.T) {
	const scheduled = `"conditions":[{"type":"PodScheduled","status":"True"}],`
	for _, c := range []struct {
		status, want string
		final        bool
	}{
		{`"conditions":[{"type":"Ready","status":"True"}]`, "", false},
		{`"conditions":[{"type":"PodScheduled","status":"False","message":"no cpu"}]`, "unschedulable: no cpu", false},
		{scheduled + `"containerStatuses":[{"state":{"waiting":{"reason":"ImagePullBackOff"}}}]`,
			"can't get its image", false},
		{scheduled + `"containerStatuses":[{"state":{"waiting":{"reason":"InvalidImageName"}}}]`,
			"can't get its image", true},
		{scheduled + `"initContainerStatuses":[{"name":"a","restartCount":3,"lastState":{"terminated":` +
			`{"exitCode":137,"reason":"OOMKilled"}}}]`, "container a of pod p ended with status 137 (OOMKilled)", true},
	} {
		var pod object
		if err := json.Unmarshal([]byte(`{"metadata":{"name":"p"},"status":{`+c.status+`}}`), &pod); err != nil {
			t.Fatal(err)
		}
		if got, final := (workload{}).cause(nil, pod); !strings.Contains(got, c.want) ||
			(got == "") != (c.want == "") || final != c.final {
			t.Errorf("%s: %q, %v", c.status, got, final)
		}
	}
}

func TestUnavailable(t *testing.T) {
	for update, want := range map[string]int{`{"maxSurge":"25%","maxUnavailable":0}`: 0,
		`{"maxSurge":0,"maxUnavailable":"5%"}`:  1,
		`{"maxSurge":1,"maxUnavailable":"55%"}`: 5, `{"maxSurge":1,"maxUnavailable":2}`: 2, `null`: 1} {
		var main object
		if err := json.Unmarshal([]byte(`{"spec":{"strategy":{"rollingUpdate":`+update+`}}}`), &main); err != nil {
			t.Fatal(err)
		}
		if got := unavailable(main, 10); got != want {
			t.Errorf("%s: %d of 10, want %d", update, got, want)
		}
	}
}

func TestSundayAsZero(t *testing.T) {
	for text, want := range map[string]string{"7": "0", "5-7": "5,6,0", "1,7": "1,0", "1-7/3": "1,4,0", "*/7": "*/7",
		"1-5": "1-5", "3": "3", "SUN": "SUN", "mon-fri": "mon-fri", "SAT-SUN": "6,0", "FRI-MON": "5,6,0,1",
		"5-2/2": "5,0,2", "7-1": "0,1"} {
		if got := sundayAsZero(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}
