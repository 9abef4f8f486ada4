package process

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// TestStartText runs the wrapper over files below a directory and looks at the
// command line that it makes.
func TestStartText(t *testing.T) {
	root := t.TempDir()
	write := func(p, text string, mode os.FileMode) {
		t.Helper()
		p = filepath.Join(root, p)
		if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(p, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
	}
	write("etc/mesos/zk", "zk://10.0.0.11:2181/mesos\n", 0o644)
	write("etc/default/mesos", "LOGS=/var/log/mesos\nULIMIT=\"-n 512\"\n", 0o644)
	write("etc/default/mesos-master", "PORT=5050\nZK=`cat "+root+"/etc/mesos/zk`\n", 0o644)
	write("etc/default/mesos-slave", "MASTER=`cat "+root+"/etc/mesos/zk`\n", 0o644)
	write("etc/mesos-master/quorum", "2\n", 0o644)
	write("etc/mesos-master/cluster", "a name\n", 0o644)
	write("etc/mesos-master/?no-hostname_lookup", "", 0o644)
	write("etc/mesos-slave/isolation", "posix/cpu,posix/mem\n", 0o644)
	write("etc/mesos-slave/attributes/rack", "r1\n", 0o644)
	write("etc/mesos-slave/attributes/disk", "ssd\n", 0o644)
	write("etc/mesos-slave/resources/cpus(prod)", "2\n", 0o644)
	write("opt/mesos/sbin/mesos-master", "#!/bin/sh\nprintf '%s\\n' \"$@\"\n", 0o755)
	write("opt/mesos/bin/mesos-agent", "#!/bin/sh\nprintf '%s\\n' \"$@\"\n", 0o755)
	script := string(Origin{Source: &source.Source{Kind: source.Archive, Prefix: filepath.Join(root, "opt/mesos")}}.StartScript())
	script = strings.ReplaceAll(script, "/etc/", root+"/etc/")
	write("start", script, 0o755)
	for role, want := range map[string]string{
		"master": "--zk=zk://10.0.0.11:2181/mesos\n--port=5050\n--log_dir=/var/log/mesos\n--no-hostname_lookup\n--cluster=a name\n--quorum=2\n",
		"slave":  "--master=zk://10.0.0.11:2181/mesos\n--log_dir=/var/log/mesos\n--isolation=posix/cpu,posix/mem\n--attributes=disk:ssd;rack:r1\n--resources=cpus(prod):2\n",
	} {
		out, err := exec.Command("sh", filepath.Join(root, "start"), role).CombinedOutput()
		if err != nil || string(out) != want {
			t.Errorf("%s gets\n%s%v, want\n%s", role, out, err, want)
		}
	}
}

// TestSweep runs the script that removes undeclared files.
func TestSweep(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "it's")
	for _, f := range []string{"quorum", "quorum.dpkg-dist", "?quiet", "work dir", ".quorum.swp", ".quorum.clusterform-tmp-1", "attributes/rack", "attributes/rack~", "resources/cpus(prod)"} {
		p := filepath.Join(dir, f)
		if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(p, nil, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	s := FlagDir{Dir: dir, Values: settings.Flags{"quorum": {}}, Sub: map[string]map[string]string{"attributes": {"rack": "r1"}, "resources": {"cpus(prod)": "2"}}, Family: source.Mesosphere}
	for range 2 {
		if out, err := exec.Command("sh", "-c", s.Sweep().(steps.Command).Script).CombinedOutput(); err != nil {
			t.Fatalf("%v %s", err, out)
		}
	}
	var left []string
	filepath.Walk(dir, func(p string, i os.FileInfo, _ error) error {
		if !i.IsDir() {
			rel, _ := filepath.Rel(dir, p)
			left = append(left, rel)
		}
		return nil
	})
	if got := strings.Join(left, " "); got != ".quorum.clusterform-tmp-1 attributes/rack quorum resources/cpus(prod)" {
		t.Errorf("left are %s", got)
	}
}
