package survey

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/acl"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

type credential = settings.Credential

// access makes the blocks for authentication and access control.
func (c *running) access(b *providers.Body) {
	first := c.masters[0]
	where := strings.TrimPrefix(first.flags["credentials"], "file://")
	known := settings.Credentials(first.file(where))
	if where != "" && len(known) == 0 {
		first.note("has credentials in " + where + ", which can't be read: declare them in credential blocks")
	}
	c.known = known
	for _, x := range known {
		if plain, err := base64.StdEncoding.DecodeString(x.Secret); err == nil && !release.PlainSecrets.In(c.version) {
			x.Secret = string(plain)
		}
		var one providers.Body
		one.Set("secret", secret(x.Secret), first.host+":"+where)
		b.Block("credential", one, x.Principal)
	}
	rules := c.rules(b, first)
	for _, d := range c.all() {
		if own := d.take("credentials"); d.of == first.of && !slices.Equal(settings.Credentials(d.file(own)), known) {
			d.note("has other credentials than " + first.host + ", whose are declared")
		}
		if acls := d.flags["acls"]; d.of == first.of || rules && acls == "file:///etc/mesos/agent-acls.json" {
			d.take("acls")
		}
	}
	c.authentication(b, known)
	c.tls(b)
}

// credential sets the argument of that name: the principal with which agents register.
func (c *running) credential(b *providers.Body, agents []*liveDaemon) {
	for _, d := range agents {
		own, where := d.credential(), strings.TrimPrefix(d.take("credential"), "file://")
		if where != "" && !slices.Contains(c.known, own) {
			d.note("has a credential in " + where + " that the masters don't know; it isn't declared")
		} else {
			b.SetText("credential", own.Principal, d.host+":"+where)
		}
	}
}

// credential reads the file of an agent, in JSON or as two words.
func (d *liveDaemon) credential() (own credential) {
	text := d.file(d.flags["credential"])
	if json.Unmarshal([]byte(text), &own) != nil && len(settings.Credentials(text)) > 0 {
		own = settings.Credentials(text)[0]
	}
	return own
}

// rules are the acl blocks.
func (c *running) rules(b *providers.Body, d *liveDaemon) bool {
	text, where := d.flags["acls"], d.at("acls")
	if !strings.HasPrefix(strings.TrimSpace(text), "{") {
		where = d.host + ":" + strings.TrimPrefix(text, "file://")
		text = d.file(text)
	}
	var file map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &file) != nil {
		if d.has("acls") {
			d.note("has access rules that can't be read: declare them in acl blocks")
		}
		return false
	}
	if string(file["permissive"]) == "false" {
		b.Set("acl_permissive", cty.False, where)
	}
	delete(file, "permissive")
	for _, action := range slices.Sorted(maps.Keys(file)) {
		var rules []map[string]acl.Entity
		if json.Unmarshal(file[action], &rules) != nil {
			d.note("has access rules for " + action + " that can't be read: declare them in acl blocks")
			continue
		}
		for _, r := range rules {
			var one providers.Body
			for name, who := range r {
				if who.Type != "" {
					one.SetText(name, who.Type, where)
				} else {
					one.SetList(name, who.Values, where)
				}
			}
			b.Block("acl", one, action)
		}
	}
	return len(file) > 0
}

// asked are the flags that require authentication, by the argument of the authentication block. The
// last names are those of old versions. Agents have some of the flags too.
var asked = []struct {
	name   string
	flags  []string
	agents bool
}{
	{"agents", []string{"authenticate_agents", "authenticate_slaves"}, false},
	{"frameworks", []string{"authenticate_frameworks", "authenticate"}, false},
	{"http_readonly", []string{"authenticate_http_readonly"}, true},
	{"http_readwrite", []string{"authenticate_http_readwrite", "authenticate_http"}, true},
	{"http_frameworks", []string{"authenticate_http_frameworks"}, false},
}

// authentication is the block of that name, where masters and agents agree. Otherwise all of it
// stays in flags.
func (c *running) authentication(b *providers.Body, known []credential) {
	first := c.masters[0]
	var a providers.Body
	took := map[string]bool{}
	for _, x := range asked {
		for _, flag := range x.flags {
			v, set := first.flags[flag]
			if !set {
				continue
			}
			for _, d := range c.agents {
				if x.agents && d.flags[flag] != v {
					return
				}
			}
			a.Set(x.name, cty.BoolVal(v != "false" && v != "0"), first.at(flag))
			took[flag] = true
		}
	}
	for _, d := range c.agents {
		principals := settings.Credentials(d.file(d.flags["http_credentials"]))
		for i, p := range principals {
			if !slices.Contains(known, p) {
				return
			}
			if i == 0 {
				a.SetText("operator", p.Principal, d.at("http_credentials"))
			}
		}
		if len(principals) > 1 {
			names := providers.Map(principals, func(p credential) string { return p.Principal })
			a.SetList("http_credentials", names, d.at("http_credentials"))
		}
		took["http_credentials"] = true
		for _, flag := range []string{"jwt_secret_key", "executor_secret_key"} {
			if key := d.flags[flag]; key != "" {
				a.Set("jwt_key", secret(d.file(key)), d.host+":"+strings.TrimPrefix(key, "file://"))
				took[flag] = true
			}
		}
		if v, set := d.flags["authenticate_http_executors"]; set {
			a.Set("http_executors", cty.BoolVal(v != "false" && v != "0"), d.at("authenticate_http_executors"))
			took["authenticate_http_executors"] = true
		}
		a.SetText("authenticatee", d.flags["authenticatee"], d.at("authenticatee"))
		took["authenticatee"] = true
	}
	for _, flag := range []string{"authenticators", "http_authenticators"} {
		a.SetText(flag, first.flags[flag], first.at(flag))
		took[flag] = true
	}
	if _, set := a.Attrs["http_frameworks"]; set && first.flags["http_framework_authenticators"] == "basic" {
		took["http_framework_authenticators"] = true
	}
	if len(a.Attrs) == 0 {
		return
	}
	if _, named := a.Attrs["operator"]; !named && len(c.agents) == 0 && len(known) > 0 {
		a.SetText("operator", known[0].Principal, "") // only agents tell which one it is
	}
	for _, d := range c.all() {
		for flag := range took {
			d.take(flag)
		}
	}
	b.Block("authentication", a)
}

// ofBlock are the variables of TLS that become arguments of the tls block. Others stay in environment.
var ofBlock = []string{"ENABLED", "SUPPORT_DOWNGRADE", "CERT_FILE", "KEY_FILE", "CA_FILE",
	"VERIFY_CERT", "VERIFY_SERVER_CERT", "REQUIRE_CERT", "REQUIRE_CLIENT_CERT"}

// tls is the block ssl, from the variables of libprocess.
func (c *running) tls(b *providers.Body) {
	first := c.masters[0]
	prefix := "LIBPROCESS_SSL_"
	if _, set := first.env[prefix+"CERT_FILE"]; !set {
		prefix = "SSL_"
	}
	var s providers.Body
	file := func(argument, variable string) {
		path := first.env[prefix+variable]
		if text := first.file(path); text != "" {
			v := cty.StringVal(text)
			if argument == "key" {
				v = secret(text)
			}
			s.Set(argument, v, first.host+":"+path)
		}
	}
	file("certificate", "CERT_FILE")
	file("key", "KEY_FILE")
	file("ca", "CA_FILE")
	if len(s.Attrs) < 2 {
		return
	}
	on := func(argument, value string, usual bool) {
		if value != "" && (value == "true" || value == "1") != usual {
			s.Set(argument, cty.BoolVal(!usual), first.host+":"+first.defaults)
		}
	}
	on("enabled", cmp.Or(first.env[prefix+"ENABLED"], "false"), true)
	on("support_downgrade", first.env[prefix+"SUPPORT_DOWNGRADE"], false)
	for argument, names := range map[string][2]string{
		"verify_server": {"VERIFY_CERT", "VERIFY_SERVER_CERT"}, "require_client": {"REQUIRE_CERT", "REQUIRE_CLIENT_CERT"},
	} {
		if text := cmp.Or(first.env[prefix+names[0]], first.env[prefix+names[1]]); text != "" {
			s.Set(argument, cty.BoolVal(text == "true" || text == "1"), "")
		}
	}
	certificate := first.file(first.env[prefix+"CERT_FILE"])
	for _, d := range c.all() {
		if d.file(d.env[prefix+"CERT_FILE"]) != certificate {
			d.note("has another certificate than " + first.host + ", and gets that one at its next restart: " +
				"a tls block has one certificate for all hosts")
		}
		tls, ours := map[string]string{}, ""
		if text := content(d.facts, process.DefaultsPath); strings.HasPrefix(text, process.MadeHere) {
			ours = text
		}
		for _, name := range slices.Sorted(maps.Keys(d.env)) {
			setting, is := strings.CutPrefix(name, prefix)
			if is && (slices.Contains(ofBlock, setting) || strings.Contains(ours, name+"="+d.env[name]+"\n")) {
				tls[name] = d.variable(name)
			}
		}
		d.executors(tls)
	}
	b.Block("tls", s)
}

// executors removes variables from those that agents give to executors, because the tls block sets
// them.
func (d *liveDaemon) executors(given map[string]string) {
	const flag = "executor_environment_variables"
	var all map[string]any
	if json.Unmarshal([]byte(d.flags[flag]), &all) != nil {
		return
	}
	for name, v := range given {
		if all[name] == v {
			delete(all, name)
		}
	}
	if d.take(flag); len(all) > 0 {
		text, _ := json.Marshal(all) // was read from JSON
		d.flags[flag] = string(text)
	}
}
