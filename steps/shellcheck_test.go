package steps

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
)

// shellcheck checks scripts, by name, as POSIX sh with the project's .shellcheckrc.
func shellcheck(t *testing.T, scripts map[string]string, options ...string) {
	t.Helper()
	if _, err := exec.LookPath("shellcheck"); err != nil {
		t.Skip("shellcheck is not installed")
	}
	rc, err := os.ReadFile("../.shellcheckrc")
	if err != nil {
		t.Fatal(err)
	}
	// Versions disagree on these: 0.7.1 reports the first two, and 0.11 the tests -G and -O, which all our shells have.
	options = append(options, "--shell=sh", "--exclude=SC1004,SC2039,SC3066,SC3067")
	cmd := exec.CommandContext(t.Context(), "shellcheck", options...)
	cmd.Dir = t.TempDir()
	for name := range scripts {
		cmd.Args = append(cmd.Args, name)
	}
	scripts[".shellcheckrc"] = string(rc)
	for name, text := range scripts {
		if err := os.WriteFile(filepath.Join(cmd.Dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("shellcheck: %v\n%s", err, out)
	}
}

func TestShellcheckLibrary(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("lib/*.sh")
	if err != nil || len(files) == 0 {
		t.Fatalf("the library has the files %v: %v", files, err)
	}
	// Messages set the first variables and read the last one.
	script := "export cf_backup cf_direct cf_into cf_known cf_methods cf_needs cf_root cf_stage cf_state cf_via cf_x cf_late\n"
	for _, file := range files {
		if file, err = filepath.Abs(file); err != nil {
			t.Fatal(err)
		}
		script += ". " + Quote(file) + "\n"
	}
	// SC2089 and SC2090 connect unrelated functions that use the same variable.
	shellcheck(t, map[string]string{"library": script},
		"--external-sources", "--check-sourced", "--exclude=SC2089,SC2090")
}

// A message passes each item to eval as one word, so the items are checked apart from the frame.
func TestShellcheckRendered(t *testing.T) {
	t.Parallel()
	const odd = "/srv/it's $a \"b\" *"
	digest := "sha256:" + strings.Repeat("0", 64)
	ops := []plan.Operation{
		MakeDir{Path: odd, Mode: 0o755, Owner: "app", Group: "app"},
		WriteFile{Path: odd + "/a", Content: []byte("$x `y` \\\n"), Mode: 0o644, Backup: true},
		WriteFile{Path: odd + "/b", Content: []byte{0, 1, 255}, Mode: 0o644, Owner: "app", Group: "app"},
		WriteFile{Path: "/etc/c", Secret: secret.New("it's secret"), Mode: 0o600, Validate: "test -s %s"},
		SetMeta{Path: odd, Mode: 0o700, SetMode: true, Owner: "app"},
		MakeLink{Path: "/etc/link", Target: odd},
		Copy{From: odd, To: "/etc/copy", Backup: true},
		CopyAll{From: odd, To: "/etc/all", IfAbsent: true},
		Sweep{Path: odd, Keep: []string{"a", "b c"}},
		Remove{Path: odd, Recursive: true},
		Remove{Path: "/etc/c", Backup: true},
		Fetch{URL: "https://example.com/a?b=1&c=2", Path: "/srv/a.tgz", Digest: digest, Mode: 0o644},
		Unpack{Archive: "/srv/a.tgz", Dir: odd, Strip: 1, Anew: true, Owner: "app"},
		RefreshPackages{},
		Install{Packages: []PackageSpec{{Name: "mesos", Version: "1.11.0"}}, Refresh: true, NoStart: true},
		Hold{Name: "mesos", Hold: true},
		Uninstall{Names: []string{"mesos"}, Purge: true},
		GroupDo{Name: "app", System: true},
		UserDo{Name: "app", Group: "app", Groups: []string{"adm"}, Comment: "it's", Home: odd, MakeHome: true},
		SetSysctl{Name: "net.ipv4.ip_local_port_range", Value: "1024 65000"},
		ServiceDo{Name: "mesos-slave", Verb: RestartIt, Settle: time.Second},
		Command{Label: "plain", Script: "true"},
		Command{Label: "full", Script: "cat", Stdin: secret.New("it's"), Dir: odd, Env: map[string]string{"A": "$b"},
			OK: []int{0, 3}, Timeout: time.Minute, Record: Record{Name: "full", Digest: digest}},
	}
	paths := PathsFor("prod", "/var/tmp/stage")
	batch, _, err := CompileBatch(plan.Batch{Steps: []plan.Step{{Key: "x", Ops: ops}}}, paths)
	if err != nil {
		t.Fatal(err)
	}
	read, _ := CompileRead([]plan.Query{
		File{Path: odd}, File{Path: "/etc/a", Digest: true}, File{Path: "/etc/b", Content: 1000}, Listing{Path: odd},
		Package{Name: "mesos", Candidate: true}, Package{Name: "curl", Contents: true}, Service{Name: "mesos-slave"},
		Process{Service: "mesos-slave"}, User{Name: "app"}, Group{Name: "app"}, Sysctl{Name: "vm.swappiness"},
		Output{Script: "true"}, Ran{Name: "full"}, Login{}, System{}, Clock{},
	}, paths.Ledger)

	hello := "# shellcheck disable=SC2086 # the fields of stat\n" + string(Hello(testNonce))
	scripts := map[string]string{"hello": hello}
	for name, m := range map[string]Message{"batch": batch, "read": read} {
		all := []string{m.Unread}
		for i, item := range m.Items {
			scripts[fmt.Sprintf("%s-item-%d", name, i)] = item.Script
			all = append(all, item.Script)
		}
		scripts[name+"-unread"] = m.Unread
		scripts[name] = strings.Replace(string(m.Encode(testNonce)), Library(all...), "", 1)
	}
	// The frame, the items and the library share their variables: SC2034 and SC2154 don't apply.
	// SC1003 mistakes nested quoting for an attempt to escape a quote.
	shellcheck(t, scripts, "--exclude=SC1003,SC2034,SC2154")
}
