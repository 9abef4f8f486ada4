package histories

import (
	"os"
	"path/filepath"
	"slices"

	"filippo.io/age"
)

// backUp makes a backup, which must change nothing, and returns the arguments that open it. The operator repeats a
// killed run.
func (t *trial) backUp(at cut) (opens []string) {
	t.settle()
	key, err := age.GenerateHybridIdentity()
	keyFile := filepath.Join(t.w.Site().Backups, "key")
	if err != nil || os.WriteFile(keyFile, []byte(key.String()), 0o600) != nil {
		panic("the key of the backup can't be made")
	}
	for ; ; at = (cut{}) {
		file := filepath.Join(t.w.Site().Backups, t.fresh()+".backup")
		c := t.command("backup", "-lock-timeout=2m", "-recipient="+key.Recipient().String(), "-out="+file)
		if t.finishes(t.run(c, at), at) {
			return []string{"-identity=" + keyFile, file}
		}
	}
}

// restore goes back to a backup, after which an app or a job has changed and a database has arrived. The daemons of
// the masters restart. Everything that is as in the backup must stay, also after a killed run.
func (t *trial) restore(n int, at cut) {
	opens := t.backUp(cut{})
	saved, declared := t.seen, t.declared
	later := []string{"version", "app", "scale", "job"}
	if declared.names { // no backup has them, so the apply after the restore would change those of another app
		later[1] = "version"
	}
	t.change(changeNamed(later[n%len(later)]), n/len(later)*2, cut{}) // even numbers leave the routes alone
	t.putDatabase()
	back := snapshot{}
	var reverts []string
	for _, k := range differences(saved, t.seen) {
		if k.kind == appOf || k.kind == jobOf {
			back[k] = saved[k]
			reverts = append(reverts, appName(k.of))
		}
		if k.kind == appOf && k.name == "version" && t.seen[k] == "" {
			t.revived = append(t.revived, k.of)
		}
	}

	t.declared = declared
	c := t.command("restore", "-auto-approve", "-lock-timeout=2m")
	c.Args = append(c.Args, opens...)
	for killed := ""; ; at = (cut{}) {
		o := t.run(c, at)
		o.restores = true
		o.reverts = reverts
		o.continues = killed
		if o.exit == 0 {
			o.must(back)
		} else {
			o.may(back)
		}
		if t.finishes(o, at) {
			break
		}
		killed = o.said.json() + "\n"
		c.Args = slices.Insert(c.Args, 1, "-allow=access") // a stopped Marathon doesn't show its present labels
	}
	t.finishes(t.run(t.command("apply"), cut{}), cut{}) // the manual asks for it, and it must change nothing
	t.fetchVolumes()
	t.rollout = rollout{mayRefuse: true}
}
