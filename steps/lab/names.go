package lab

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net"
	"path/filepath"
)

// Everything a lab puts on the machine outside its own directory carries one of
// these names, so that it can be found again from the lab's name alone.

// linkPrefix begins the name of every network link of a lab. The kernel allows
// 15 characters, so the lab's name itself does not fit.
func linkPrefix(lab string) string {
	sum := sha256.Sum256([]byte(lab))
	return "cf" + hex.EncodeToString(sum[:4])
}

// hardwareAddress is the MAC address of a host's eth0, by the host's index, or of the bridge
// with -1. It must stay the same when the link is recreated: otherwise, machines that have
// talked to the host would send to the old address for a minute. A bridge without an address of
// its own would change it whenever a link comes or goes.
func hardwareAddress(lab string, index int) string {
	sum := sha256.Sum256([]byte(lab))
	n := uint16(index + 1)
	return net.HardwareAddr{2, sum[0], sum[1], sum[2], byte(n >> 8), byte(n)}.String()
}

func bridgeName(lab string) string          { return linkPrefix(lab) + "br" }
func linkName(lab string, index int) string { return fmt.Sprintf("%s-%x", linkPrefix(lab), index) }
func machinePrefix(lab string) string       { return "cfl." + lab + "." }
func machineName(lab, host string) string   { return machinePrefix(lab) + host }
func hostsDir(dir string) string            { return filepath.Join(dir, "hosts") }
func hostDir(dir, host string) string       { return filepath.Join(hostsDir(dir), host) }
func rootDir(dir, host string) string       { return filepath.Join(hostDir(dir, host), "root") }
func netnsPath(dir, host string) string     { return filepath.Join(hostDir(dir, host), "net") }
func scriptPath(dir, host string) string    { return filepath.Join(hostDir(dir, host), "run.sh") }
func consolePath(dir, host string) string   { return filepath.Join(hostDir(dir, host), "console.log") }
func containerdDir(dir, host string) string { return filepath.Join(hostDir(dir, host), "containerd") }
func engineDir(dir, host string) string     { return filepath.Join(hostDir(dir, host), "docker") }
func furnishedPath(dir, host string) string { return filepath.Join(hostDir(dir, host), "furnished") }

// Of virtual machines only.
func diskPath(dir, host string) string      { return filepath.Join(hostDir(dir, host), "disk.qcow2") }
func extraDiskPath(dir, host string) string { return filepath.Join(hostDir(dir, host), "extra.img") }
func vmPath(dir, host string) string        { return filepath.Join(hostDir(dir, host), "vm.pid") }
func toldPath(dir, host string) string      { return filepath.Join(hostDir(dir, host), "told") } // list of hosts that it has

func supervisorLock(dir, host string) string {
	return filepath.Join(hostDir(dir, host), "supervisor.lock")
}
func relayLock(dir, host string) string       { return filepath.Join(hostDir(dir, host), "relay.lock") }
func relayConfigPath(dir, host string) string { return filepath.Join(hostDir(dir, host), "relay.json") }
func stateFile(dir string) string             { return filepath.Join(dir, "state.json") }

// markerName is a file that marks a directory as a lab's. Only directories with this file are
// ever deleted, so naming another one by mistake does no harm.
const markerName = ".clusterform-lab"
