package steps

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// labelled are the paths that restorecon was given, once they were there.
func labelled(t *testing.T, h *fakeHost) string {
	var out []string
	for l := range strings.FieldsSeq(h.log(t)) {
		if l = strings.TrimPrefix(l, h.root+"/d/"); !slices.Contains(out, l) {
			out = append(out, l)
		}
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

// A new file has the SELinux label of its directory, and a moved one that of where it
// was: neither need be the one that the policy has for its path.
func TestLabels(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"restorecon": `for f; do case $f in -*) ;; *) if [ -e "$f" ] || [ -L "$f" ]; then echo "$f"; else echo "missing:$f"; fi ;; esac; done >>"$LOG"`})
		d := h.root + "/d"
		h.write(t, "d/old", "old", 0o644)
		h.write(t, "src/bin/x", "x", 0o755)
		archive := h.root + "/a.tar"
		if out, err := exec.Command("tar", "-cf", archive, "-C", h.root+"/src", "bin").CombinedOutput(); err != nil {
			t.Fatalf("%v %s", err, out)
		}
		file := func(name string) plan.Operation {
			return WriteFile{Path: d + "/" + name, Content: []byte("x"), Mode: 0o644}
		}
		cases := []struct {
			want string
			ops  []plan.Operation
		}{
			{"one", []plan.Operation{file("one")}},
			{"a b c", []plan.Operation{file("a"), file("b"), file("c")}},
			{"old", []plan.Operation{WriteFile{Path: d + "/old", Content: []byte("new"), Mode: 0o755, Backup: true}}},
			{"old", []plan.Operation{Restore{Path: d + "/old"}}},
			{"link", []plan.Operation{MakeLink{Path: d + "/link", Target: "gone"}}},
			{"copy", []plan.Operation{Copy{From: d + "/old", To: d + "/copy"}}},
			{"new", []plan.Operation{MakeDir{Path: d + "/new/in/it"}}},
			{"", []plan.Operation{MakeDir{Path: d + "/new"}, MakeDir{Path: d + "/new", Mode: 0o755}}},
			{"p p/q", []plan.Operation{MakeDir{Path: d + "/p/q", Mode: 0o755}}},
			{"x y z", []plan.Operation{MakeDir{Path: d + "/x", Mode: 0o755}, MakeDir{Path: d + "/y", Mode: 0o755}, MakeDir{Path: d + "/z", Mode: 0o755}}},
			{"opt", []plan.Operation{Unpack{Archive: archive, Dir: d + "/opt", Anew: true, Mark: "m"}}},
			{"among among/bin among/bin/x", []plan.Operation{Unpack{Archive: archive, Dir: d + "/among"}}},
		}
		for _, on := range []bool{false, true} {
			if on {
				h.write(t, "sys/fs/selinux/enforce", "1", 0o644)
			}
			for _, c := range cases {
				must(t, h.do(t, sh, c.ops...))
				want := c.want
				if !on {
					want = ""
				}
				if got := labelled(t, h); got != want {
					t.Errorf("SELinux %v: %s: %q, want %q", on, c.ops[0].Describe(), got, want)
				}
			}
			if !on {
				for _, e := range []string{"new", "p", "x", "y", "z", "among"} {
					os.RemoveAll(filepath.Join(d, e))
				}
			}
		}
	})
}
