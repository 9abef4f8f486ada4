package histories

import (
	"os"
	"path/filepath"

	"filippo.io/age"
)

// backUp makes a backup, which must change nothing, and returns the arguments that open it. The operator repeats a
// killed run.
func (t *trial) backUp(at cut) (opens []string) {
	t.settle()
	key, err := age.GenerateX25519Identity()
	keyFile := filepath.Join(t.w.site().backups, "key")
	if err != nil || os.WriteFile(keyFile, []byte(key.String()), 0o600) != nil {
		panic("the key of the backup can't be made")
	}
	for ; ; at = (cut{}) {
		file := filepath.Join(t.w.site().backups, t.fresh()+".backup")
		c := t.command("backup", "-lock-timeout=2m", "-recipient="+key.Recipient().String(), "-out="+file)
		if t.finishes(t.run(c, at), at) {
			return []string{"-identity=" + keyFile, file}
		}
	}
}

// restore goes back to a backup of the present state. So the daemons of the masters restart, and everything else must
// stay, also after a killed run.
func (t *trial) restore(at cut) {
	opens := t.backUp(cut{})
	c := t.command("restore", "-auto-approve", "-lock-timeout=2m")
	c.args = append(c.args, opens...)
	for ; ; at = (cut{}) {
		o := t.run(c, at)
		if o.restores = true; t.finishes(o, at) {
			break
		}
	}
	t.rollout = rollout{mayRefuse: true}
}
