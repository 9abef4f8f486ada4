package eval

import (
	"cmp"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Kinds are the blocks of the language that belong to no provider.
func Kinds() config.Kinds {
	return config.Kinds{
		"host": {Of: &hostSpec{}, Doc: "A host that is reached over SSH", Given: true},
		"ssh":  {Of: &sshSpec{}, Doc: "How hosts are reached", Plain: true},
	}
}

// sshSpec is an ssh block.
type sshSpec struct{ providers.SSH }

// hostSpec is a host block: its own settings stand over those of the ssh block
// that it follows.
type hostSpec struct {
	Address providers.Attr[string]            `cf:"address,required" doc:"name or IP address to connect to"`
	Private providers.Attr[string]            `cf:"private_address" doc:"IPv4 address in the cluster's own network: daemons announce it and listen only there, and Docker publishes ports there; default: address"`
	Name    providers.Attr[string]            `cf:"name" doc:"name in plans; default: the for_each key, the label with the index, or the label"`
	Labels  providers.Attr[map[string]string] `cf:"labels" doc:"free-form values to select hosts by"`
	Follow  providers.Attr[providers.Ref]     `cf:"ssh" doc:"the ssh block to use; default: ssh.default"`
	providers.SSH
}

// over returns the settings of own, and those of base where own has none.
func over(own, base providers.SSH) providers.SSH {
	o, b := reflect.ValueOf(&own).Elem(), reflect.ValueOf(base)
	for i := range o.NumField() {
		if !o.Field(i).FieldByName("Set").Bool() {
			o.Field(i).Set(b.Field(i))
		}
	}
	return own
}

// sshHandle is what host blocks find behind a reference to an ssh block.
type sshHandle struct{ providers.SSH }

func (s *scope) ssh(n *node) bool {
	it := n.it
	body, ok := s.whole(it.body, s.ctx)
	if !ok {
		return false
	}
	body.Range = it.at
	var spec sshSpec
	ds := it.block.Schema.Decode(body, &spec)
	s.run.report(ds)
	if ds.HasErrors() || !s.run.checkSSH(spec.SSH) {
		return false
	}
	n.addArguments(it.block.Schema, body)
	addr := s.address(it.name)
	s.run.handles[addr] = sshHandle(spec)
	s.ctx.Variables[it.name] = cty.ObjectVal(map[string]cty.Value{"id": cty.StringVal(addr), "name": cty.StringVal(it.block.Label)})
	return true
}

// rootSSH returns the ssh blocks of the root module, in the order of their names.
func (r *run) rootSSH() (blocks []providers.SSH) {
	var names []string
	for addr := range r.handles {
		if strings.HasPrefix(addr, "ssh.") {
			names = append(names, addr)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		if h, is := r.handles[name].(sshHandle); is {
			blocks = append(blocks, h.SSH)
		}
	}
	return blocks
}

// checkSSH checks what the types do not.
func (r *run) checkSSH(c providers.SSH) bool {
	ok := true
	if c.Port.Set && (c.Port.V < 1 || c.Port.V > 65535) {
		r.errorf(c.Port.At, "Unsuitable port", "A TCP port must be from 1 to 65535; this is %d.", c.Port.V)
		ok = false
	}
	if v := c.HostKeyCheck.V; c.HostKeyCheck.Set && v != "yes" && v != "accept-new" {
		r.errorf(c.HostKeyCheck.At, "Invalid host key check", "Unknown value %q. Use \"yes\" to reject hosts with an unknown key, or \"accept-new\" to accept and save the key of a new host. Checking can't be turned off: anybody could answer in the host's place.", v)
		ok = false
	}
	return ok
}

// baseSSH returns the SSH settings that hosts of this module use by default: those of its own ssh
// "default", or of the nearest calling module that has one.
func (s *scope) baseSSH() (providers.SSH, bool) {
	if s.borrowsSSH() {
		s = s.run.root
	}
	for c := s; c != nil; c = c.parent {
		if c.prog.names["ssh.default"] == nil {
			continue
		}
		c.prog.names["ssh.default"].used = true
		if _, ok := c.demand("ssh.default"); !ok {
			return providers.SSH{}, false
		}
		h, _ := s.run.handles[c.address("ssh.default")].(sshHandle)
		return h.SSH, true
	}
	return providers.SSH{}, true
}

// hostBlock evaluates all hosts of a block.
func (s *scope) hostBlock(n *node) bool {
	it := n.it
	base, ok := s.baseSSH()
	if !ok {
		return false
	}
	insts, ok := s.instances(it)
	if !ok {
		return false
	}
	if n.from = s.fromOf(it.forEach, it.count, it.input("address").expr); len(insts) == 0 && n.from != "" {
		s.run.report(diag.Warnf(it.at, "Source gives no hosts",
			"This block has no hosts with the present value of %s. If it should have some, check that source.", n.from))
	}
	n.barriers = s.after(s.waits(nil, allRefs(it)), it)
	body := providers.Body{Attrs: make(map[string]providers.Value, len(it.body.attrs)), Range: it.at}
	if len(insts) > 0 && !s.fill(&body, it.body, insts[0].context(s.ctx), false) {
		return false
	}
	keys, values := make([]string, 0, len(insts)), make([]cty.Value, 0, len(insts))
	n.hosts = make([]*providers.Host, 0, len(insts))
	failed := 0
	for _, in := range insts {
		end := s.evaluating(it, in)
		if it.body.inst && !s.fill(&body, it.body, in.context(s.ctx), true) {
			failed++
		} else if h := s.host(n, in, body, base); h == nil {
			failed++
		} else {
			h.From = cmp.Or(n.from, s.from)
			keys, values, n.hosts = append(keys, in.name()), append(values, h.Value), append(n.hosts, h)
		}
		if end(); failed == maxBroken {
			break
		}
	}
	if failed > 0 {
		return false
	}
	s.ctx.Variables[it.name] = collect(it, keys, values)
	return true
}

// host makes one host; nil after an error.
func (s *scope) host(n *node, in instance, body providers.Body, base providers.SSH) *providers.Host {
	r, it := s.run, n.it
	var spec hostSpec
	ds := it.block.Schema.Decode(body, &spec)
	r.report(ds)
	if ds.HasErrors() || !r.checkSSH(spec.SSH) {
		return nil
	}
	if spec.Follow.Set {
		f, ok := r.handles[spec.Follow.V.ID].(sshHandle)
		if !ok {
			r.errorf(spec.Follow.At, "Invalid value", "This must refer to an ssh block, such as ssh.default; %s isn't one.", spec.Follow.V.ID)
			return nil
		}
		base = f.SSH
	}
	h := &providers.Host{
		Name:    spec.Name.V,
		Addr:    plan.Addr(s.address(it.name) + in.suffix),
		Address: strings.TrimSpace(spec.Address.V),
		Private: strings.TrimSpace(spec.Private.V),
		Labels:  spec.Labels.V,
		Range:   it.at,
		SSH:     over(spec.SSH, base),
	}
	if h.External = s.external != nil; h.External && (spec.Follow.Set || !s.borrowsSSH()) {
		h.Dir = s.external.dir()
	}
	if !spec.Name.Set {
		h.Name = in.name()
		switch {
		case in.suffix == "":
			h.Name = it.block.Label
		case it.count != nil:
			h.Name = it.block.Label + h.Name
		}
	}
	r.secrets.AddName(h.Name)
	n.addArguments(it.block.Schema, body)
	if p := r.opts.Placement; p != nil {
		if h.Address, h.SSH = p.Address(h), p.SSH; h.Private != "" {
			h.Private = h.Address
		}
	}
	if !s.checkHost(it, h, &spec) {
		return nil
	}
	labels := cty.MapValEmpty(cty.String)
	if len(h.Labels) > 0 {
		m := make(map[string]cty.Value, len(h.Labels))
		for k, v := range h.Labels {
			m[k] = cty.StringVal(v)
		}
		labels = cty.MapVal(m)
	}
	h.Value = cty.ObjectVal(map[string]cty.Value{
		"id":              cty.StringVal(string(h.Addr)),
		"name":            cty.StringVal(h.Name),
		"address":         cty.StringVal(h.Address),
		"private_address": cty.StringVal(h.Internal()),
		"port":            cty.NumberIntVal(int64(h.SSH.Port.Or(22))),
		"user":            cty.StringVal(h.SSH.User.V),
		"labels":          labels,
	})
	return h
}

// checkHost rejects invalid names and addresses, and hosts with the name or address of another
// one. It registers all others.
func (s *scope) checkHost(it *item, h *providers.Host, spec *hostSpec) bool {
	r := s.run
	at := spec.Name.Place(it.at)
	if !validHostName(h.Name) {
		r.errorf(at, "Unsuitable host name", "Invalid host name %q: use only letters, digits, dots, hyphens and underscores, because the name appears in addresses and paths. Set the attribute \"name\", or change the key.", h.Name)
		return false
	}
	plain, _, _ := strings.Cut(h.Address, "%") // fe80::1%eth0
	if h.Address == "" || strings.ContainsAny(h.Address, " \t\r\n/@[]") || strings.Contains(h.Address, ":") && net.ParseIP(plain) == nil {
		r.errorf(spec.Address.At, "Unsuitable address", "The address %q is neither an IP address nor a host name. Set the user and the port in their own attributes, and write IPv6 addresses without brackets.", h.Address)
		return false
	}
	if ip := net.ParseIP(h.Private).To4(); h.Private != "" && (ip == nil || ip.IsUnspecified()) {
		r.errorf(spec.Private.At, "Unsuitable address", "private_address must be one IPv4 address of the host, such "+
			"as 10.0.0.11; this is %q.", h.Private)
		return false
	}
	if other := r.hosts[h.Name]; other != nil {
		r.errorf(at, "Duplicate host name", "Two hosts are named %q: %s, declared at %s, and %s. Host names must be unique.", h.Name, other.Addr, other.Range, h.Addr)
		return false
	}
	end := net.JoinHostPort(h.Address, strconv.Itoa(h.SSH.Port.Or(22)))
	if other := r.endpoints[end]; other != nil {
		r.errorf(spec.Address.At, "Duplicate host address", "The hosts %q, declared at %s, and %q have the same address, %s. The machine would be changed twice at the same time.", other.Name, other.Range, h.Name, end)
		return false
	}
	r.hosts[h.Name], r.endpoints[end] = h, h
	return true
}

func validHostName(s string) bool {
	for i, c := range s {
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9':
		case i > 0 && (c == '.' || c == '-' || c == '_'):
		default:
			return false
		}
	}
	return s != ""
}

// member is how the host is reached without its block.
func member(h *providers.Host) plan.MemberRef {
	return plan.MemberRef{Address: h.Address, Port: h.SSH.Port.V, User: h.SSH.User.V, Sudo: h.SSH.Sudo.V, From: h.From}
}

// hostSources are the places of all hosts.
func (r *run) hostSources() map[string]diag.Range {
	out := make(map[string]diag.Range, len(r.hosts))
	for n, h := range r.hosts {
		out[n] = h.Range
	}
	return out
}

// onHosts evaluates the argument on. If it names no host, as a host block without instances does,
// the list is empty but not nil. A false good is passed on, so that an earlier error stays.
func (s *scope) onHosts(e *expr, ctx *hcl.EvalContext, good bool) ([]*providers.Host, bool) {
	if n := s.nodes[e.plain()]; n != nil && n.it.kind == hostItem {
		return n.hosts, good
	}
	v, ds := e.value(ctx)
	if s.run.failed(ds) {
		return nil, false
	}
	if h := s.run.singleHost(v); h != nil {
		return []*providers.Host{h}, good
	}
	v = unmark(v)
	if !v.IsWhollyKnown() {
		s.run.errorf(e.at, "Unsuitable hosts", "%s", unknownDetail)
		return nil, false
	}
	var names providers.Hosts
	if err := names.FromCty(v); err != nil {
		s.run.errorf(e.at, "Unsuitable hosts", "Invalid value for \"on\": %s.", err)
		return nil, false
	}
	out, seen := make([]*providers.Host, 0, len(names)), make(map[string]bool, len(names))
	for _, n := range names {
		h := s.run.hosts[n]
		if h == nil {
			s.run.errorf(e.at, "Unsuitable hosts", "Invalid value for \"on\": there is no host named %q.", n)
			return nil, false
		}
		if !seen[n] {
			seen[n] = true
			out = append(out, h)
		}
	}
	return out, good
}

// singleHost is the host that v is the value of, the usual case with for_each.
func (r *run) singleHost(v cty.Value) *providers.Host {
	if v.IsMarked() || v.IsNull() || !v.IsKnown() || !v.Type().IsObjectType() || !v.Type().HasAttribute("id") || !v.Type().HasAttribute("name") {
		return nil
	}
	id, name := v.GetAttr("id"), v.GetAttr("name")
	for _, x := range []cty.Value{id, name} {
		if x.IsMarked() || !x.IsKnown() || x.IsNull() || x.Type() != cty.String {
			return nil
		}
	}
	if h := r.hosts[name.AsString()]; h != nil && string(h.Addr) == id.AsString() {
		return h
	}
	return nil
}
