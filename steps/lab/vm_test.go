package lab

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestVMCommand(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*State, *Host)
		kernel string
		want   []string // parts of the command
	}{
		"Debian":       {func(*State, *Host) {}, "CONFIG_BLK_DEV_NVME=y\nCONFIG_VIRTIO_BLK=m\n", []string{"-m 512 ", "nvme,drive=disk,", "root=/dev/nvme0n1 ", "LAB_FILES=/dev/nvme1n1 "}},
		"Ubuntu":       {func(*State, *Host) {}, "CONFIG_BLK_DEV_NVME=m\nCONFIG_VIRTIO_BLK=y\n", []string{"virtio-blk-pci,drive=disk,", "root=/dev/vda ", "LAB_FILES=/dev/vdb "}},
		"address":      {func(*State, *Host) {}, "", []string{"LAB_ADDRESS=10.77.0.11/16 LAB_GATEWAY=10.77.0.1 LAB_MTU=1400"}},
		"Docker":       {func(_ *State, h *Host) { h.Engine = true }, "", []string{"-m 1024 "}},
		"memory":       {func(_ *State, h *Host) { h.Engine, h.Memory = true, 3<<30 }, "", []string{"-m 3072 "}},
		"cgroups of 1": {func(s *State, _ *Host) { s.Cgroup1 = true }, "", []string{"_hierarchy=0 ", "_controller=1"}},
		"cloud image":  {func(s *State, _ *Host) { s.Image = "/i.qcow2" }, "", []string{"-m 1024 ", "virtio-blk-pci,drive=disk,"}},
	} {
		t.Run(name, func(t *testing.T) {
			base := t.TempDir()
			if err := writeIn(base, "boot/config-6.1", "# of Linux\n"+c.kernel, 0o644); err != nil {
				t.Fatal(err)
			}
			s := exampleState("/l")
			s.VM, s.Base, s.MTU = true, base, 1400
			c.change(s, &s.Hosts[0])
			command := strings.Join(s.driver(s.Hosts[0]).command(s, s.Hosts[0]), " ")
			for _, w := range c.want {
				if !strings.Contains(command, w) {
					t.Errorf("%q is missing in %s", w, command)
				}
			}
			if boots := strings.Contains(command, " -kernel "); boots != (s.Image == "") {
				t.Errorf("a kernel is given: %v", boots)
			}
		})
	}
}

func TestHasCard(t *testing.T) {
	for name, c := range map[string]struct {
		files []string
		want  bool
	}{
		"connected":    {[]string{"pos:\t0\n", "pos:\t0\nflags:\t0104002\niff:\tcard\n"}, true},
		"removed card": {[]string{"pos:\t0\nflags:\t0104002\niff:\t\n"}, false},
		"another card": {[]string{"pos:\t0\niff:\tcard2\n"}, false},
		"no files":     {nil, false},
	} {
		dir := t.TempDir()
		for i, text := range c.files {
			if err := os.WriteFile(filepath.Join(dir, string(rune('0'+i))), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got := hasCard(dir); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestHardwareKVM(t *testing.T) {
	for cpu, want := range map[string]bool{
		"flags\t\t: fpu vme vmx ssse3\n":                               true,
		"model name\t: AMD EPYC\nflags\t\t: fpu svm\nbugs\t\t: x\n":    true,
		"flags\t\t: fpu hypervisor\nvmx flags\t: vnmi preemption\n":    false,
		"model name\t: with svm\nflags\t\t: fpu hypervisor svm_lock\n": false,
	} {
		if got := hardwareKVM.MatchString(cpu); got != want {
			t.Errorf("%q: got %v", cpu, got)
		}
	}
}

func TestCloudInit(t *testing.T) {
	s := exampleState("/l")
	s.MTU = 1400
	files, err := cloudInit(s, s.Hosts[0], furnishing{authorizedKey: "ssh-ed25519 AAAA lab", password: "secret", resolvConf: "search x\nnameserver 192.0.2.53\n"},
		func(name string) (string, error) { return "text of " + name, nil })
	if err != nil {
		t.Fatal(err)
	}
	var network struct {
		Ethernets map[string]struct {
			Match       struct{ MACAddress string }
			Addresses   []string
			Routes      []struct{ Via string }
			Nameservers struct{ Addresses []string }
		}
	}
	if err := json.Unmarshal([]byte(files["network-config"]), &network); err != nil {
		t.Fatal(err)
	}
	if e := network.Ethernets["eth0"]; e.Match.MACAddress != hardwareAddress("dev", 0) || !slices.Equal(e.Addresses, []string{"10.77.0.11/16"}) ||
		len(e.Routes) != 1 || e.Routes[0].Via != "10.77.0.1" || !slices.Equal(e.Nameservers.Addresses, []string{"192.0.2.53"}) {
		t.Errorf("network: %+v", e)
	}
	text, ok := strings.CutPrefix(files["user-data"], "#cloud-config\n")
	var user struct {
		Keys  map[string]string `json:"ssh_keys"`
		Users []struct {
			Name, Sudo string
			Password   string `json:"plain_text_passwd"`
		}
	}
	if err := json.Unmarshal([]byte(text), &user); err != nil || !ok {
		t.Fatalf("%v in %s", err, files["user-data"])
	}
	if k := user.Keys; k["ed25519_private"] != "text of ssh_host_ed25519_key" || k["ecdsa_public"] != "text of ssh_host_ecdsa_key.pub" {
		t.Errorf("keys: %v", k)
	}
	if u := user.Users; len(u) != 2 || u[0].Name != UserOps || u[1].Name != UserOpsPassword || u[1].Password != "secret" {
		t.Errorf("users: %+v", u)
	}
	_, err = cloudInit(s, s.Hosts[0], furnishing{}, func(string) (string, error) { return "", os.ErrNotExist })
	if !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without keys: %v", err)
	}
}

// A lab has hosts of one kind. Up finds out before it changes anything.
func TestUpRefusesHostsOfAnotherKind(t *testing.T) {
	for name, c := range map[string]struct {
		has, wanted Spec
		want        string
	}{
		"containers":    {Spec{}, Spec{VM: true}, `The hosts of lab "dev" are containers`},
		"cloud image":   {Spec{VM: true, Image: "/a"}, Spec{VM: true}, "are virtual machines with a cloud image"},
		"another image": {Spec{VM: true, Image: "/a"}, Spec{Image: "/b"}, "are virtual machines with a cloud image"},
	} {
		t.Run(name, func(t *testing.T) {
			c.wanted.Name, c.wanted.Dir, c.wanted.Hosts = "dev", t.TempDir(), wanted("m1")
			s := State{Name: "dev", Dir: c.wanted.Dir, VM: c.has.VM, Image: c.has.Image}
			if err := s.save(); err != nil {
				t.Fatal(err)
			}
			if _, err := Up(t.Context(), c.wanted, nil); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v", err)
			}
		})
	}
}
