package minimal

import (
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

func TestVolumeThatTheUserCannotWrite(t *testing.T) {
	files := []f{{name: "roots/", mode: 0o755}, {name: "own/", mode: 0o700, uid: 5}, {name: "open/", mode: 0o1777}}
	volumes := map[string]struct{}{"/absent": {}, "/roots": {}, "/own": {}, "/open": {}}
	for user, want := range map[string]string{
		"0": "",
		"5": "warning volume /absent\nwarning volume /roots\n",
		"6": "warning volume /absent\nwarning volume /own\nwarning volume /roots\n",
	} {
		img := image(t, v1.Config{User: user, Volumes: volumes}, files)
		if got := shown(only(check(t, img, Options{}).Findings, "volume")); got != want {
			t.Errorf("user %q: got %q, want %q", user, got, want)
		}
	}
}
