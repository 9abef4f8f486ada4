package steps

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// TestMuchOutput: a command may print any amount. It goes on, the end of its output is
// reported, and neither side keeps more than that.
func TestMuchOutput(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		said := filepath.Join(dir, "state", "c", "said")
		script := "head -c 20000000 /dev/zero | tr '\\0' 'y'; du -sk " + said + " | cut -f1 >" + dir + "/size; echo; echo the end"
		m, decode, err := CompileBatch(plan.Batch{Steps: []plan.Step{{Key: "x", Ops: []plan.Operation{Command{Label: "talk", Script: script, Long: true}}}}}, testPaths(dir))
		if err != nil {
			t.Fatal(err)
		}
		rs := send(t, sh, m)
		must(t, decode(rs)[0])
		if out := string(rs[0].Stdout); !strings.HasSuffix(out, "y\nthe end\n") || len(out) > 10<<20 {
			t.Errorf("%d bytes were sent, which end with %q", len(out), out[max(0, len(out)-50):])
		}
		if size := strings.TrimSpace(mustRead(t, dir+"/size")); len(size) > 4 {
			t.Errorf("the host kept %s kB", size)
		}
	})
}

// TestLeftInBackground: nobody waits for what a command leaves in the background, and that may
// go on printing.
func TestLeftInBackground(t *testing.T) {
	t.Parallel()
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		script := "( while ! [ -e " + dir + "/go ]; do sleep 0.1; done; echo more; echo more && touch " + dir + "/talked ) & echo begun"
		o := do(t, sh, dir, Command{Label: "start", Script: script, Long: true})
		must(t, o)
		if err := os.WriteFile(dir+"/go", nil, 0o600); err != nil {
			t.Fatal(err)
		}
		for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
			if _, err := os.Stat(dir + "/talked"); err == nil {
				break
			}
			if time.Since(began) > time.Minute {
				t.Fatal("what was left in the background ended when it talked")
			}
		}
	})
}

func TestDecoderKeepsTheEnd(t *testing.T) {
	d := NewDecoder(testNonce, 1, nil)
	d.Keep(1000)
	for _, p := range [][]byte{[]byte(testNonce + ":b:0\n"), bytes.Repeat([]byte("much "), 100000), []byte("the end"), []byte(testNonce + ":e:0:0\n")} {
		if _, err := d.Stdout(p); err != nil {
			t.Fatal(err)
		}
	}
	if out := d.Results()[0].Stdout; len(out) > 2000 || !bytes.HasSuffix(out, []byte("much the end")) {
		t.Errorf("%d bytes are kept", len(out))
	}
}
