package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/acl"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

// check looks at a cluster as a whole, once every attribute has become flags. It finds what daemons
// refuse at startup although each attribute is valid by itself (testdata/startup.json has observed
// cases).
func (c *Cluster) check(b *Block) diag.List {
	var ds diag.List
	var masters settings.Daemon
	fromSSL := slices.DeleteFunc(c.tlsVariables(), byHand)
	if b.Masters != nil {
		d := settings.Daemon{Of: release.Master, Set: c.Masters.Flags, Given: b.Masters.Flags, Block: b.Masters.Range}
		d, more := d.Check(b.Masters.Environment, fromSSL, c.Masters.Version)
		ds = append(ds, more...)
		ds = append(ds, c.checkAgentCredentials(b, d)...)
		ds = append(ds, c.checkClaimedPrincipals(b, d)...)
		masters = d
	}
	for i := range b.Agents {
		a := &b.Agents[i]
		g := c.Groups[i]
		d := settings.Daemon{Of: release.Agent, Set: g.Flags, Given: a.Flags, Block: a.Range}
		d, more := d.Check(a.Environment, fromSSL, g.Version)
		ds = append(ds, more...)
		if b.Masters != nil {
			ds = append(ds, checkDomain(a, d, masters)...)
		}
		ds = append(ds, checkGPUs(a, d)...)
		ds = append(ds, checkPortsApart(a, g)...)
	}
	ds = append(ds, c.checkPorts(b)...)
	ds = append(ds, acl.Check(b.ACLs, c.Version)...)
	ds = append(ds, acl.Rules{Blocks: b.ACLs, Permissive: b.Permissive}.CheckDenials()...)
	ds = append(ds, c.checkCurves(b)...)
	ds = append(ds, c.checkBuilds(b)...)
	ds = append(ds, c.checkSyslog(b)...)
	return append(append(ds, checkPEM(b.SSL)...), checkAuthorities(b.SSL)...)
}

// checkPorts refuses a master and an agent that want one port of their host.
func (c *Cluster) checkPorts(b *Block) diag.List {
	for i, g := range c.Groups {
		for _, n := range g.Nodes {
			for _, m := range c.Masters.Nodes {
				if m.Host == n.Host && m.Port == n.Port {
					return diag.Errorf(b.Agents[i].Port.Place(b.Agents[i].Range), "Port conflict", "The master and the agent of %s would both listen on port %d, and the second one would fail to start. Give one of them another port.", n.Host.Name, n.Port)
				}
			}
		}
	}
	return nil
}

// checkAgentCredentials refuses agents that the masters would reject.
func (c *Cluster) checkAgentCredentials(b *Block, master settings.Daemon) diag.List {
	name, f, set := master.Lookup("authenticate_agents", c.Version)
	if !set || settings.Truth(f.Value) != "true" {
		return nil
	}
	var ds diag.List
	for i := range b.Agents {
		a := &b.Agents[i]
		if !a.Credential.Set && !c.Groups[i].Flags.Has("credential") {
			ds = append(ds, diag.Errorf(a.Range, "Agents without a credential",
				"The masters accept only authenticated agents (%s = %s), but the agents %q have no credential and couldn't register. Set credential = \"…\" here, with the principal of a credential block.", name, f.Value, a.Group)...)
		}
	}
	return ds
}

// checkDomain: a master without a domain ignores agents that have one.
func checkDomain(a *agentsBlock, agents, masters settings.Daemon) diag.List {
	if !agents.Set.Has("domain") || masters.Set.Has("domain") {
		return nil
	}
	at := agents.At("domain")
	if a.Domain != nil {
		at = a.Domain.Range
	}
	return diag.Errorf(at, "Masters without a domain", "A master without a domain ignores agents that have one, so these would never register. Add a domain block to masters too.")
}

// checkGPUs: the number of GPUs must match the listed devices (isolators/gpu/allocator.cpp).
func checkGPUs(a *agentsBlock, d settings.Daemon) diag.List {
	devices, set := d.Set["nvidia_gpu_devices"]
	gpu := slices.Contains(a.Isolators.V, "gpu/nvidia")
	if !set {
		if n, declared := a.Resources.V["gpus"]; gpu && declared && strings.Trim(n, "0.") != "" {
			return diag.Errorf(a.Resources.Item("gpus"), "GPU devices are not named", "The agent doesn't start with gpus = %s unless the flag nvidia_gpu_devices lists the devices, such as \"0,1\". Set it, or remove gpus: the agent then offers all GPUs it finds.", n)
		}
		return nil
	}
	at := d.At("nvidia_gpu_devices")
	if !gpu {
		return diag.Errorf(at, "Flag needs an isolator", "The agent doesn't start with nvidia_gpu_devices unless it has the isolator gpu/nvidia. Add it, with filesystem/linux and cgroups/devices.")
	}
	list := strings.Split(devices.Value, ",")
	for i, one := range list {
		if slices.Contains(list[:i], one) {
			return diag.Errorf(at, "Device named twice", "nvidia_gpu_devices lists %q twice; the agent would fail to start.", one)
		}
	}
	if n, ok := a.Resources.V["gpus"]; !ok || n != strconv.Itoa(len(list)) {
		return diag.Errorf(at, "GPU devices and gpus don't match", "nvidia_gpu_devices lists %s, so resources must have gpus = %d: otherwise the agent fails to start.", providers.Count(len(list), "device"), len(list))
	}
	return nil
}

// checkPortsApart: the ports of containers and those of tasks must not overlap
// (isolators/network/port_mapping.cpp).
func checkPortsApart(a *agentsBlock, g *Group) diag.List {
	tasks, containers := amount.Parse(g.resources["ports"]), amount.Parse(g.resources["ephemeral_ports"])
	for _, r := range containers.Ranges {
		for _, o := range tasks.Ranges {
			if r[0] <= o[1] && o[0] <= r[1] {
				return diag.Errorf(a.Resources.Item("ephemeral_ports"), "Port ranges overlap", "ephemeral_ports %s and ports %s overlap; the agent would fail to start.", containers, tasks)
			}
		}
		if r[0] < 1024 {
			return diag.Errorf(a.Resources.Item("ephemeral_ports"), "Port ranges overlap", "ephemeral_ports %s includes well-known ports (below 1024); the agent would fail to start.", containers)
		}
	}
	return nil
}

// checkPEM checks certificate and key as the daemons load them (libprocess
// src/openssl.cpp).
func checkPEM(b *sslBlock) diag.List {
	if b == nil {
		return nil
	}
	if b.SignedBy.Set || b.derived != nil {
		return checkCA(b)
	}
	if !b.Certificate.Set || !b.Key.Set {
		return diag.Errorf(b.Range, "Missing required argument", "A tls block needs signed_by, or certificate and key.")
	}
	var ds diag.List
	cert, key := []byte(b.Certificate.V.Reveal()), []byte(b.Key.V.Reveal())
	if p, _ := pem.Decode(cert); p == nil || p.Type != "CERTIFICATE" {
		ds = append(ds, diag.Errorf(b.Certificate.At, "Not a certificate", "certificate must be the content of a PEM file that starts with a certificate, such as file(\"tls/cert.pem\"), not its name. Daemons don't start without a valid certificate.")...)
	}
	switch p := privateKey(key); {
	case p == nil:
		ds = append(ds, diag.Errorf(b.Key.At, "Not a private key", "key must be the content of a PEM file that starts with a private key, such as sensitive(file(\"tls/key.pem\")), not its name. Daemons don't start without a valid key.")...)
	case p.Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(p.Headers["Proc-Type"], "ENCRYPTED"):
		ds = append(ds, diag.Errorf(b.Key.At, "Private key has a passphrase", "The daemons can't ask for a passphrase, so they would fail to start. Use a key without one; clusterform writes it with mode 0600 and never shows it.")...)
	}
	if len(ds) == 0 {
		if _, err := tls.X509KeyPair(cert, key); err != nil {
			ds = append(ds, diag.Errorf(b.Key.At, "Certificate and key don't match", "The daemons would fail to start with this certificate and key: %s.", strings.TrimPrefix(err.Error(), "tls: "))...)
		}
	}
	return append(ds, checkCA(b)...)
}

func checkCA(b *sslBlock) diag.List {
	if b.CA.Set && !x509.NewCertPool().AppendCertsFromPEM([]byte(b.CA.V.Reveal())) {
		return diag.Errorf(b.CA.At, "Not a certificate",
			"ca must be the content of a PEM file with CA certificates; this contains none.")
	}
	return nil
}

// privateKey is the first key of a PEM text, which may have its curve before it.
func privateKey(text []byte) *pem.Block {
	for {
		p, rest := pem.Decode(text)
		if p == nil || strings.HasSuffix(p.Type, "PRIVATE KEY") {
			return p
		}
		text = rest
	}
}

func checkUndeclared(a providers.Attr[string]) diag.List {
	switch a.Or(process.RemoveUndeclared) {
	case process.RemoveUndeclared, process.RefuseUndeclared:
		return nil
	}
	return diag.Errorf(a.At, "Invalid value for undeclared_flags", "undeclared_flags must be \"remove\" (clusterform removes files that set undeclared flags) or \"refuse\" (it rejects the plan for a host that has such files); this is %q.", a.V)
}
