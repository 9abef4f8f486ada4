package lab

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// cloudImages runs hosts as virtual machines from an image that a distribution publishes for
// clouds. cloud-init, which such images contain, gives each host its own files and address.
type cloudImages struct{ vms }

func (cloudImages) String() string { return "virtual machines with a cloud image" }

func (cloudImages) tools() []string {
	return []string{"qemu-system-x86_64", "qemu-img", "genisoimage"}
}

func (cloudImages) base(ctx context.Context, _ Spec, s *State, note func(stage, detail string)) error {
	i, err := imageInfo(ctx, s.Image)
	if err != nil {
		return err
	}
	// qemu-img takes every file that it doesn't know for the content of a disk.
	first := filepath.Join(s.Dir, "boot-sector")
	defer os.Remove(first)
	if _, err := run(ctx, time.Minute, "", "qemu-img", "dd", "-f", i.Format, "-O", "raw", "bs=512", "count=1", "if="+s.Image, "of="+first); err != nil {
		return fail("Cloud image cannot be read", "%v", err)
	}
	if sector, err := os.ReadFile(first); err != nil || !bytes.HasSuffix(sector, []byte{0x55, 0xaa}) {
		return fail("Not a cloud image", "%s isn't a disk that a machine can boot from. If the file is compressed, unpack it first.", s.Image)
	}
	note("base", s.Image)
	return nil
}

// image is what qemu-img says about a disk image.
type image struct {
	Format string `json:"format"`
	Size   int64  `json:"virtual-size"` // of the disk, in bytes
}

func imageInfo(ctx context.Context, path string) (i image, err error) {
	out, err := run(ctx, time.Minute, "", "qemu-img", "info", "--output=json", path)
	if err == nil {
		err = json.Unmarshal([]byte(out), &i)
	}
	if err != nil {
		return i, fail("Cloud image cannot be read", "%v", err)
	}
	return i, nil
}

func (cloudImages) disk(ctx context.Context, s *State, h Host, f furnishing) error {
	dir, done := hostDir(s.Dir, h.Name), furnishedPath(s.Dir, h.Name)
	if _, err := os.Stat(done); err == nil {
		return nil
	}
	keys, seed := filepath.Join(dir, "upper"), filepath.Join(dir, "seed")
	if err := errors.Join(clearLayers(dir), os.MkdirAll(filepath.Join(keys, "etc/ssh"), 0o755), privateDisks(s, h)); err != nil {
		return err
	}
	if err := hostKeys(ctx, keys, h); err != nil {
		return err
	}
	files, err := cloudInit(s, h, f, func(key string) (string, error) {
		data, err := os.ReadFile(filepath.Join(keys, "etc/ssh", key))
		return string(data), err
	})
	if err != nil {
		return err
	}
	args := []string{"-quiet", "-volid", "cidata", "-joliet", "-rock", "-output", extraDiskPath(s.Dir, h.Name)}
	for name, text := range files {
		if err := writeIn(seed, name, text, 0o600); err != nil {
			return err
		}
		args = append(args, filepath.Join(seed, name))
	}
	if _, err := run(ctx, time.Minute, "", "genisoimage", args...); err != nil {
		return err
	}
	backing, err := imageInfo(ctx, s.Image)
	if err != nil {
		return err
	}
	if err := newDisk(ctx, s, h, s.Image, backing.Format, fmt.Sprint(max(backing.Size, 20<<30))); err != nil {
		return err
	}
	return os.WriteFile(done, nil, 0o644)
}

// cloudInit returns the files that cloud-init reads, by name. They are JSON, which is YAML too.
func cloudInit(s *State, h Host, f furnishing, hostKey func(name string) (string, error)) (map[string]string, error) {
	type object = map[string]any
	keys := object{}
	for _, kind := range []string{"ed25519", "ecdsa"} {
		for suffix, what := range map[string]string{"": "_private", ".pub": "_public"} {
			key, err := hostKey("ssh_host_" + kind + "_key" + suffix)
			if err != nil {
				return nil, err
			}
			keys[kind+what] = key
		}
	}
	servers := []string{}
	for line := range strings.Lines(f.resolvConf) {
		if f := strings.Fields(line); len(f) > 1 && f[0] == "nameserver" {
			servers = append(servers, f[1])
		}
	}
	mac, login := hardwareAddress(s.Name, h.Index), []string{f.authorizedKey}
	texts := map[string]string{}
	for name, v := range map[string]object{
		"meta-data": {"instance-id": machineName(s.Name, h.Name), "local-hostname": h.Name},
		"network-config": {"version": 2, "ethernets": object{"eth0": object{
			"match": object{"macaddress": mac}, "set-name": "eth0", "mtu": s.MTU, "addresses": []string{fmt.Sprintf("%s/%d", h.Address, s.Network.Bits())},
			"routes": []object{{"to": "0.0.0.0/0", "via": s.Gateway}}, "nameservers": object{"addresses": servers}}}},
		"user-data": {
			"manage_etc_hosts": false, "disable_root": false, "ssh_authorized_keys": login, "ssh_keys": keys, "ssh_pwauth": true,
			"users": []object{
				{"name": UserOps, "shell": "/bin/bash", "sudo": "ALL=(ALL:ALL) NOPASSWD: ALL", "ssh_authorized_keys": login},
				{"name": UserOpsPassword, "shell": "/bin/bash", "sudo": "ALL=(ALL:ALL) ALL", "ssh_authorized_keys": login, "lock_passwd": false, "plain_text_passwd": f.password},
			},
			// These would hold dpkg's lock at unpredictable times.
			"bootcmd": []string{"systemctl mask --now apt-daily.timer apt-daily-upgrade.timer || true"},
		},
	} {
		data, err := json.MarshalIndent(v, "", "  ")
		if err != nil {
			return nil, err
		}
		texts[name] = string(data) + "\n"
	}
	texts["user-data"] = "#cloud-config\n" + texts["user-data"]
	return texts, nil
}

func (cloudImages) command(s *State, h Host) []string { return qemu(s, h, 1024, "virtio-blk-pci") }

func (cloudImages) bootTimeout() time.Duration { return 20 * time.Minute } // cloud-init is slow
