package ssh

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/steps"
)

// Functions of the shell stand for a second run, which acts between two commands of the lock's scripts.
func TestLockBesideAnotherRun(t *testing.T) {
	t.Parallel()
	const state = `echo "$cf_lk"`
	cases := map[string]struct{ otherRun, afterwards, want string }{
		"the directory is removed once": {
			otherRun:   `mkdir() { command mkdir "$@"; rmdir "$cf_ld"; unset -f mkdir; }`,
			afterwards: state + `; flock -n "$cf_ld/lock" true || echo locked`,
			want:       "taken\nlocked\n",
		},
		"the file can never be opened": {
			otherRun:   `mkdir() { command mkdir -p "$cf_ld/lock"; }`,
			afterwards: state,
			want:       "error\n",
		},
		"the next holder arrives during the unlock": {
			otherRun:   `rmdir() { echo next >"$cf_ld/lock"; mkdir "$cf_ld/lock.d"; command rmdir "$@"; }`,
			afterwards: unlockScript + `cat "$cf_ld/lock"; ls "$cf_ld"`,
			want:       "next\nlock\nlock.d\n",
		},
	}
	for _, shell := range lockShells {
		for name, c := range cases {
			t.Run(shell+"/"+name, func(t *testing.T) {
				args := shellArguments(t, shell)
				dir := filepath.Join(t.TempDir(), "state", "name")
				lock := fmt.Sprintf(lockScript, steps.Quote(dir), "me", "0.4", ":")
				cmd := exec.CommandContext(testContext(t), args[0], args[1:]...)
				cmd.Stdin = strings.NewReader(c.otherRun + "\n" + lock + c.afterwards + "\n")
				if got, err := cmd.CombinedOutput(); err != nil || string(got) != c.want {
					t.Errorf("got %q and the error %v, want %q", got, err, c.want)
				}
			})
		}
	}
}
