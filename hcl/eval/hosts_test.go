package eval

import (
	"os"
	"path/filepath"
	"testing"
)

// The block that a removed host followed may have no other user.
func TestSSHBlocksWithoutADefault(t *testing.T) {
	const team = `ssh "team" { user = "ann" }` + "\n"
	for text, want := range map[string]int{team: 1, team + `ssh "default" {}`: 0} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		res, ds := Load(Options{Dir: dir, Providers: fakeProviders()})
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		if len(res.OtherSSH) != want || want > 0 && res.OtherSSH[0].User.V != "ann" {
			t.Errorf("%s: got %+v", text, res.OtherSSH)
		}
	}
}
