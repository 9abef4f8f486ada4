package framework

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/tls"
	"github.com/clusterform/clusterform/steps"
)

// serveTLS serves the API over TLS in addition to HTTP, or over TLS only.
func (f *Framework) serveTLS(in *providers.Instance, b *TLS) diag.List {
	if b == nil && f.Key == nil {
		return nil
	}
	if b == nil {
		b = f.closedTLS(in)
	}
	port, only := b.Port.Or(f.TLSPort), b.Only.V
	if f.Key != nil && !b.Only.Set { // another certificate neither opens nor moves a port
		port, only = b.Port.Or(f.port), true
	}
	if port < 1 || port > 65535 || port == f.port && !only {
		return diag.Errorf(b.Port.At, "Not a port for TLS", "The port must be from 1 to 65535 and differ from http_port; this is %d.", port)
	}
	ca, derived := b.CA.V, f.stores
	f.stores = map[string]*tls.Store{}
	for _, i := range f.Instances {
		s := cmp.Or(derived[i.Host.Name], tls.StoreOn(in.World.Handles[b.Certificate.V.ID], i.Host.Name))
		if s == nil {
			return diag.Errorf(b.Certificate.At, "No keystore", "%s makes no keystore on %s. Refer to a certificate block that is on all hosts of %s and has a keystore block.", b.Certificate.V.ID, i.Host.Name, f.Title)
		}
		if f.stores[i.Host.Name] = s; ca == "" {
			ca = s.Authority
		}
		f.Flags["ssl_keystore_password"] = Flag{s.Password.Reveal(), true}
	}
	f.Flags.Set("https_port", strconv.Itoa(port))
	if only && ca == "" {
		return diag.Errorf(b.Only.Place(b.Range), "No CA to check with", "Without plain HTTP clusterform can only "+
			"ask %s over TLS, and needs the CA that signed its certificate: ca = file(\"ca.pem\").", f.Title)
	}
	if ds := f.trust(b, ca, only && f.Key != nil && f.ca == nil); ds != nil || !only {
		return ds
	}
	f.Flags.Set(f.NoHTTP[0], f.NoHTTP[1])
	f.API.TLS = steps.TLS{CA: ca, Lenient: true}
	if f.Key != nil { // the instances may still have a former CA
		f.API.TLS.CAFiles = f.httpsFile("ca.pem") + " " + f.trustedCA().Path
	}
	for n, i := range f.Instances {
		f.API.Servers[n] = steps.Server{URL: "https://" + net.JoinHostPort(i.address, strconv.Itoa(port)), Names: []string{net.JoinHostPort(i.hostname, strconv.Itoa(port))}}
	}
	return nil
}

// trust tells Java the CA of the other instances, to which one that doesn't lead passes requests.
func (f *Framework) trust(b *TLS, ca string, needed bool) diag.List {
	switch given := b.TrustStore.V; {
	case b.TrustStore.Set && (!path.IsAbs(given) || strings.ContainsAny(given, " \t\n")):
		return diag.Errorf(b.TrustStore.At, "Path is not absolute",
			"trust_store must be an absolute path without spaces; this is %q.", given)
	case b.TrustStore.Set:
		f.trustStore = given
	case needed:
		store, err := tls.TrustStore(ca)
		if err != nil {
			return diag.Errorf(b.CA.Place(b.Range), "CA is unreadable", "The CA of %s can't be used: %v.", f.Title, err)
		}
		f.trustStore = f.etc("trusted.jks")
		f.trusted = map[string]linux.File{
			"trust_store": {Path: f.trustStore, Content: store, Mode: 0o644, Parents: true},
			"ca":          {Path: f.trustedCA().Path, Content: []byte(ca), Mode: 0o644, Parents: true}}
	default:
		return nil
	}
	f.java = append(slices.Clip(f.java), "-Djavax.net.ssl.trustStore="+f.trustStore)
	return nil
}

// dropIn returns the drop-in for the unit of the package, which allows only few connections and
// treats a stopped JVM as failed. PermissionsStartOnly is the only way to run a single command
// as root in old versions of systemd.
func (f *Framework) dropIn(i Instance) string {
	var text strings.Builder
	text.WriteString(made + "[Service]\nEnvironmentFile=" + f.SecretsPath() + "\nSuccessExitStatus=143\nLimitNOFILE=16384\n")
	quoted := strings.NewReplacer("%", "%%", `\`, `\\`, `"`, `\"`)
	own := map[string]string{f.variable("hostname"): i.hostname}
	maps.Copy(own, i.own())
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if _, set := f.variables[name]; !set {
			text.WriteString(fmt.Sprintf("Environment=\"%s=%s\"\n", name, quoted.Replace(own[name])))
		}
	}
	if s := f.stores[i.Host.Name]; s != nil {
		from := strings.ReplaceAll(quoted.Replace(s.Path), "$", "$$")
		text.WriteString(fmt.Sprintf("RuntimeDirectory=%s\nPermissionsStartOnly=true\nExecStartPre=/usr/bin/install -m 0400 -o %[2]s -g %[2]s \"%[3]s\" %[4]s\n", path.Base(path.Dir(f.runStore())), f.user(), from, f.runStore()))
	}
	return text.String()
}
