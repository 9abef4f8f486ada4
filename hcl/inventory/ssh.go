package inventory

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/write"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/ssh/config"
)

var errNoNames = errors.New("it names no host: entries with wildcards are patterns")

// inSSHConfig are the hosts that a file names, without patterns.
func inSSHConfig(file, name string) ([]Host, diag.List) {
	names, err := config.Names(file)
	if err == nil && len(names) == 0 {
		err = errNoNames
	}
	if err != nil {
		return nil, broken(err, name)
	}
	own, _ := os.UserHomeDir()
	if file, err = filepath.Abs(file); file == filepath.Join(own, ".ssh", "config") {
		file = "" // this file applies by default
	}
	var out []Host
	for _, n := range names {
		out = append(out, Host{Name: n, Config: file})
	}
	return out, broken(err, name)
}

// broken is what is wrong with an ssh_config file.
func broken(err error, name string) diag.List {
	if err == nil {
		return nil
	}
	if wrong, ok := errors.AsType[*config.Error](err); ok {
		at := diag.Range{File: wrong.File, Start: diag.Pos{Line: wrong.Line, Column: 1}, End: diag.Pos{Line: wrong.Line, Column: 2}}
		return diag.Errorf(at, "ssh_config isn't understood", "%s. ssh would reject the file, too: correct this line.", wrong.Msg)
	}
	return diag.Errorf(diag.Range{}, "ssh_config isn't understood", "%s: %v.", name, err)
}

// Declared returns the hosts as a configuration declares them: with the address that ssh_config
// gives for their names, and the settings that it has only for those names. common are the
// settings that all hosts share.
func Declared(ctx context.Context, hosts []Host) (out []write.Host, common providers.Body, ds diag.List) {
	seen := map[string]bool{} // one machine may have several names
	for _, h := range hosts {
		file := h.Config
		if file != "" && file != "none" {
			file, _ = filepath.Abs(inHome(file)) // the configuration is written elsewhere
		}
		address := cmp.Or(h.Address, h.Name)
		by, err := config.Resolve(ctx, config.Query{Host: address, User: h.User, Port: h.Port, File: file})
		if err != nil {
			return nil, common, broken(err, file)
		}
		var hops []string
		for _, j := range by.ProxyJump {
			hops = append(hops, j.String())
		}
		jump := cmp.Or(h.Jump, strings.Join(hops, ","))
		end := jump + " " + net.JoinHostPort(by.HostName, strconv.Itoa(by.Port))
		if seen[end] {
			continue
		}
		seen[end] = true
		one := write.Host{Name: h.Name, Address: by.HostName}
		bare, err := config.Resolve(ctx, config.Query{Host: by.HostName, File: file})
		if err != nil {
			return nil, common, broken(err, file)
		}
		b := &one.Settings
		if by.User != bare.User {
			b.SetText("user", by.User, "")
		}
		if by.Port != bare.Port {
			b.Set("port", cty.NumberIntVal(int64(by.Port)), "")
		}
		if h.Identity != "" {
			b.SetText("identity", h.Identity, "")
		} else if !slices.Equal(by.IdentityFiles, bare.IdentityFiles) {
			b.SetList("identity", by.IdentityFiles, "")
		}
		if by.IdentitiesOnly != bare.IdentitiesOnly {
			b.Set("identities_only", cty.BoolVal(by.IdentitiesOnly), "")
		}
		if h.Jump != "" || !slices.Equal(by.ProxyJump, bare.ProxyJump) {
			b.SetText("proxy_jump", jump, "")
		}
		if !slices.Equal(by.UserKnownHosts, bare.UserKnownHosts) {
			b.SetList("known_hosts", by.UserKnownHosts, "")
		}
		if by.UserOrLocal != "root" {
			b.Set("sudo", cty.True, "")
		}
		if file != "" {
			b.SetText("config_file", file, "")
		}
		out = append(out, one)
	}
	return out, shared(out), nil
}

// shared removes the settings that all hosts have in common from each host, and returns them.
func shared(hosts []write.Host) providers.Body {
	var common providers.Body
	for name, v := range hosts[0].Settings.Attrs {
		if !slices.ContainsFunc(hosts, func(h write.Host) bool {
			o, set := h.Settings.Attrs[name]
			return !set || !o.Value.RawEquals(v.Value)
		}) {
			common.Set(name, v.Value, "")
		}
	}
	for name := range common.Attrs {
		for _, h := range hosts {
			delete(h.Settings.Attrs, name)
		}
	}
	return common
}
