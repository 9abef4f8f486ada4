package inventory

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/sample"
)

// generated writes an inventory of several files with groups in several depths. Its variables
// compete in every place that Ansible reads.
type generated struct {
	*rand.Rand
	files map[string]string
	n     int
}

// vars returns some connection settings with values that no other place has.
func (g *generated) vars() (pairs [][2]string) {
	for _, v := range [][2]string{{"ansible_host", "h%d.example"}, {"ansible_user", "u%d"}, {"ansible_port", "%d"}} {
		if g.n++; g.IntN(4) == 0 {
			pairs = append(pairs, [2]string{v[0], fmt.Sprintf(v[1], g.n)})
		}
	}
	return pairs
}

func (g *generated) pick(list ...string) string { return list[g.IntN(len(list))] }

func (g *generated) mapping(extra ...string) string {
	for _, v := range g.vars() {
		extra = append(extra, v[0]+": "+v[1])
	}
	return "{" + strings.Join(extra, ", ") + "}"
}

func (g *generated) host() string {
	return g.pick("a1", "a2", "a3", "a[1:3]", "b[01:05:2]", "b03", "c[a:c]", "cb:2022", "d[:1].example", "d[1:2].example:2023", "10.0.0.[8:9]")
}

func (g *generated) ini(groups []string) string {
	var b strings.Builder
	for i, name := range groups {
		if name != "ungrouped" || g.IntN(2) == 0 {
			fmt.Fprintf(&b, "[%s]%s\n", name, g.pick("", " # a group", "#x"))
			for range g.IntN(3) {
				b.WriteString(g.host())
				for _, v := range g.vars() {
					fmt.Fprintf(&b, g.pick(" %s=%s", ` %s="%s"`, "\t%s='%s'"), v[0], v[1])
				}
				b.WriteString(g.pick("\n", " # ansible_user=no\n", "#x\n"))
			}
		}
		fmt.Fprintf(&b, "[%s:vars]\n", name)
		for _, v := range g.vars() {
			fmt.Fprintf(&b, g.pick("%s=%s\n", "%s = \"%s\" # why\n", "%s='%s'\n"), v[0], v[1])
		}
		if i > 1 && g.IntN(3) == 0 {
			fmt.Fprintf(&b, "ansible_group_priority=%d\n", g.IntN(4))
		}
		if later := groups[i+1:]; i > 1 && len(later) > 0 && g.IntN(2) == 0 {
			fmt.Fprintf(&b, "[%s:children]\n%s # below\n", name, g.pick(later...))
		}
	}
	return b.String()
}

func (g *generated) yaml(groups []string) string {
	text := fmt.Sprintf("all:\n  hosts:\n    e1: &one %s\n    e2: &two %s\n", g.mapping(), g.mapping())
	for i, name := range groups[2:] {
		text += fmt.Sprintf("%s:\n  vars: %s\n  hosts:\n    %q: %s\n", name, g.mapping(), g.host(),
			g.pick("", "*one", g.mapping("<<: *two"), g.mapping("<<: [*one, *two]")))
		if later := groups[i+3:]; len(later) > 0 && g.IntN(3) == 0 {
			text += fmt.Sprintf("  children:\n    %s:\n", g.pick(later...))
		}
	}
	return text
}

// generate returns the files of two inventories: the directory prod, and more/hosts.
func generate(seed uint64) map[string]string {
	g := &generated{Rand: rand.New(rand.NewPCG(seed, 1)), files: map[string]string{}}
	groups := []string{"all", "ungrouped", "web", "db", "zone_b", "agents", "Masters", "zone_a"}
	g.Shuffle(len(groups)-2, func(i, j int) { groups[i+2], groups[j+2] = groups[j+2], groups[i+2] })
	g.files["prod/10-first"], g.files["prod/20-next.yml"] = g.ini(groups), g.yaml(groups)
	g.files["prod/sub/hosts"], g.files["more/hosts"] = g.yaml(groups), g.ini(groups)
	g.files["prod/30.bak"], g.files["prod/notes.md"] = "ignored ansible_user=no\n", "ignored\n"
	for _, dir := range []string{"prod", "more"} {
		for kind, names := range [][]string{groups, {"a1", "a2", "b03", "cb", "e1"}} {
			for _, name := range names {
				at := filepath.Join(dir, []string{"group_vars", "host_vars"}[kind], name)
				for form := range strings.FieldsSeq(g.pick("", "", ".yml", ".yaml .yml", "/a.yml /b /sub/c.yaml /d.txt /.e")) {
					g.files[at+form] = g.mapping() + "\n"
				}
			}
		}
	}
	return g.files
}

func writeFiles(t *testing.T, files map[string]string) {
	t.Helper()
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// TestAsAnsibleReads compares generated inventories with what ansible-inventory makes of them. Its
// output must also give the same hosts.
func TestAsAnsibleReads(t *testing.T) {
	if _, err := exec.LookPath("ansible-inventory"); err != nil {
		t.Skip("ansible-inventory is not installed")
	}
	seeds := uint64(sample.Size(1, 8))
	if sample.Long() {
		seeds = 60
	}
	for seed := range seeds {
		t.Chdir(t.TempDir())
		writeFiles(t, generate(seed))
		cmd := exec.CommandContext(t.Context(), "ansible-inventory", "-i", "prod", "-i", "more/hosts", "--list")
		cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8", "HOME="+t.TempDir(), "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED=1")
		var errs strings.Builder
		cmd.Stderr = &errs
		out, err := cmd.Output()
		var want struct {
			Meta struct{ Hostvars map[string]map[string]any } `json:"_meta"`
		}
		if err != nil || json.Unmarshal(out, &want) != nil || len(want.Meta.Hostvars) < 5 {
			t.Fatalf("seed %d: %v\n%s%s", seed, err, out, &errs)
		}
		writeFiles(t, map[string]string{"list/hosts.json": string(out)})
		for _, from := range [][]string{{"prod", "more/hosts"}, {"list/hosts.json"}} {
			hosts, _, ds := Read(t.Context(), Sources{From: from})
			if len(ds) > 0 {
				t.Fatalf("seed %d: %v", seed, ds)
			}
			seen := 0
			for _, h := range hosts {
				vars, listed := want.Meta.Hostvars[h.Name]
				if listed {
					seen++
				}
				for name, got := range map[string]any{"ansible_host": h.Address, "ansible_user": h.User, "ansible_port": h.Port} {
					if x, set := vars[name]; set && fmt.Sprint(x) != fmt.Sprint(got) || !set && got != "" && got != 0 {
						t.Errorf("seed %d, %v: %s of %s is %v, and %v for Ansible", seed, from, name, h.Name, got, x)
					}
				}
				if !strings.Contains(string(out), `"`+h.Name+`"`) {
					t.Errorf("seed %d: Ansible has no host %s", seed, h.Name)
				}
			}
			if seen != len(want.Meta.Hostvars) {
				t.Errorf("seed %d: %d of %d hosts were found", seed, seen, len(want.Meta.Hostvars))
			}
		}
	}
}

// No file makes the reader panic.
func FuzzAnsible(f *testing.F) {
	for _, text := range generate(1) {
		f.Add(text)
	}
	f.Add("a: &a {children: {b: *a, c: *a, d: *a}}")
	f.Add("all: &a {<<: *a}")
	f.Add("[a:children]\nb\n[b:children]\na\n[b]\nx ansible_ssh_args='-o ProxyCommand=\"ssh -W\" -'\n")
	f.Add("a[0:9999]\nb[0:9999][0:9999]\n")
	f.Fuzz(func(t *testing.T, text string) {
		for _, name := range []string{"hosts.ini", "hosts.yml"} {
			a := newAnsible(map[string][]byte{})
			a.file(source{name, name}, []byte(text))
			a.listed()
		}
	})
}

// Like Ansible, the reader ends a comment at a carriage return.
func TestCarriageReturnEndsLines(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{"hosts.ini": "# prod\r[web]\rw1\rw2\r"})
	if hosts, _, ds := Read(t.Context(), Sources{From: []string{"hosts.ini"}}); len(hosts) != 2 || len(ds) > 0 {
		t.Errorf("%v, %v", hosts, ds)
	}
}
