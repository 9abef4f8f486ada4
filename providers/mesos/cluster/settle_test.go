package cluster

import (
	"maps"
	"math/rand/v2"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/source"
)

// The flags of daemons don't depend on the order in which blocks and attributes were read.
func TestFlagsAreFoldedInAnyOrder(t *testing.T) {
	c := &Cluster{Version: version.Must(version.NewVersion("1.11.0"))}
	asked := []declared{
		{"work_dir", "/srv", diag.Range{}}, {"launcher", "posix", attrtest.At(3)}, {"launcher", "linux", diag.Range{}}, {"docker", "docker", diag.Range{}},
		{"containerizers", "mesos", attrtest.At(4)}, {"http_credentials", "/etc/x", attrtest.At(5)}, {"authenticatee", "crammd5", diag.Range{}},
	}
	for range 20 {
		rand.Shuffle(len(asked), func(i, j int) { asked[i], asked[j] = asked[j], asked[i] })
		d := &Daemons{Of: release.Agent}
		s, _ := c.settle(d, attrtest.Map(10, map[string]string{"docker": "podman", "http_credentials": "/srv/x"}))
		s.list = asked
		attrtest.Expect(t, s.fold(), "12 error Flag is set elsewhere: line 5")
		got := map[string]string{}
		for name, f := range d.Flags {
			got[name] = f.Value
		}
		if !maps.Equal(got, map[string]string{"work_dir": "/srv", "launcher": "posix", "docker": "podman", "containerizers": "mesos", "http_credentials": "/srv/x", "authenticatee": "crammd5"}) {
			t.Fatalf("%v makes %v", asked, got)
		}
	}
}

// Daemons from an archive find its parts, and executors its libraries, whatever prefix
// they were built for.
func TestArchiveElsewhere(t *testing.T) {
	for _, c := range []struct {
		kind        source.Kind
		version     string
		flags       map[string]string
		environment map[string]string
		want        settings.Flags
	}{
		{source.Archive, "1.11.0", nil, nil, settings.Flags{"launcher_dir": {Value: "/srv/mesos/libexec/mesos"}, executorVariables: {Value: `{"LD_LIBRARY_PATH":"/srv/mesos/lib"}`}}},
		{source.Archive, "0.28.2", nil, nil, settings.Flags{"launcher_dir": {Value: "/srv/mesos/libexec/mesos"}}},
		{source.Archive, "0.28.2", map[string]string{"launcher_dir": "/mine"}, nil, settings.Flags{"launcher_dir": {Value: "/mine"}}},
		{source.Archive, "0.28.2", nil, map[string]string{"MESOS_LAUNCHER_DIR": "/mine"}, settings.Flags{}},
		{source.FromSource, "1.11.0", nil, nil, settings.Flags{}},
	} {
		g := &Daemons{Of: release.Agent, environment: c.environment, From: process.Origin{Source: &source.Source{Kind: c.kind, Prefix: "/srv/mesos"}}}
		s, _ := (&Cluster{Version: version.Must(version.NewVersion(c.version))}).settle(g, attrtest.Map(1, c.flags))
		s.belowPrefix("launcher_dir", "/libexec/mesos")
		s.executors()
		attrtest.Expect(t, s.fold())
		if !maps.Equal(g.Flags, c.want) {
			t.Errorf("%s %s: %v, want %v", c.kind, c.version, g.Flags, c.want)
		}
	}
}

// Executors get the variables of TLS whatever else is declared for them: their tasks
// would end at once without.
func TestExecutorsSpeakTLS(t *testing.T) {
	const flag = "executor_environment_variables"
	const list = "ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-AES256-GCM-SHA384:ECDHE-RSA-AES256-GCM-SHA384:AES128-SHA:AES256-SHA:RC4-SHA:DHE-RSA-AES128-SHA:DHE-DSS-AES128-SHA:DHE-RSA-AES256-SHA:DHE-DSS-AES256-SHA"
	const ours = `"LIBPROCESS_SSL_CERT_FILE":"/etc/mesos/ssl/cert.pem","LIBPROCESS_SSL_CIPHERS":"` + list + `","LIBPROCESS_SSL_ENABLED":"true","LIBPROCESS_SSL_KEY_FILE":"/etc/mesos/ssl/key.pem","LIBPROCESS_SSL_SUPPORT_DOWNGRADE":"false"`
	for _, c := range []struct{ version, given, want, says string }{
		{"1.11.0", "", "{" + ours + "}", ""},
		{"1.11.0", `{"PATH": "/usr/bin", "A": "b"}`, `{"A":"b",` + ours + `,"PATH":"/usr/bin"}`, ""},
		{"1.11.0", `{"LIBPROCESS_SSL_KEY_FILE": "/srv/key.pem"}`, `{"LIBPROCESS_SSL_CERT_FILE":"/etc/mesos/ssl/cert.pem","LIBPROCESS_SSL_CIPHERS":"` + list + `","LIBPROCESS_SSL_ENABLED":"true","LIBPROCESS_SSL_KEY_FILE":"/srv/key.pem","LIBPROCESS_SSL_SUPPORT_DOWNGRADE":"false"}`, ""},
		{"1.11.0", "file:///srv/env.json", "file:///srv/env.json", "11 warning Executors need the TLS variables: LIBPROCESS_SSL_KEY_FILE"},
		{"0.28.2", "", "", ""}, // they inherit them
	} {
		cl := &Cluster{Version: version.Must(version.NewVersion(c.version)), TLS: TLS{On: true, block: &sslBlock{}}}
		given := map[string]string{}
		if c.given != "" {
			given[flag] = c.given
		}
		g := &Daemons{Of: release.Agent}
		s, ds := cl.settle(g, attrtest.Map(10, given))
		s.executors()
		ds = append(ds, s.fold()...)
		if c.says == "" {
			attrtest.Expect(t, ds)
		} else {
			attrtest.Expect(t, ds, c.says)
		}
		if noted := len(g.notes) > 0; noted != (c.want != "" && c.says == "") {
			t.Errorf("%s with %q: notes are %q", c.version, c.given, g.notes)
		}
		if got := g.Flags[flag].Value; got != c.want {
			t.Errorf("%s with %q: %s, want %s", c.version, c.given, got, c.want)
		}
	}
}

func TestInContainer(t *testing.T) {
	image := source.Source{Kind: source.Container, Image: "mesos:1.11.0"}
	v := version.Must(version.NewVersion("1.11.0"))
	docker, both := attrtest.Of(8, providers.StringList{"docker"}), attrtest.Of(8, providers.StringList{"docker", "mesos"})
	disk := func(path string) agentParts {
		return agentParts{Disks: []diskBlock{{Path: path, Range: attrtest.At(8)}}}
	}
	withDisk := image
	withDisk.Options = []string{"--volume=/data/1:/data/1"}
	for _, c := range []struct {
		name  string
		from  *source.Source
		block agentsBlock
		image string // given as docker_mesos_image
		tls   bool
		want  string // docker_mesos_image
		says  []string
	}{
		{"tasks inside", &image, agentsBlock{Containerizers: both}, "", false, "mesos:1.11.0", []string{"8 warning Tasks end with the agent: containerizers = [\"docker\"]"}},
		{"another image", &image, agentsBlock{Containerizers: docker}, "other", false, "other", nil},
		{"a disk", &withDisk, agentsBlock{Containerizers: docker, agentParts: disk("/data/1")}, "", false, "mesos:1.11.0", nil},
		{"a disk outside", &withDisk, agentsBlock{Containerizers: docker, agentParts: disk("/data/2")}, "", false, "", []string{"8 error Disk is not in the container: --volume=/data/2:/data/2"}},
		{"executors see no files of the host", &image, agentsBlock{Containerizers: docker}, "", true, "", []string{"7 error Executors without certificates: docker_mesos_image"}},
		{"or have their own", &image, agentsBlock{Containerizers: docker}, "with-certificates:1", true, "with-certificates:1", nil},
		{"packages", nil, agentsBlock{Containerizers: docker}, "", false, "", nil},
	} {
		flags := map[string]string{}
		if c.image != "" {
			flags["docker_mesos_image"] = c.image
		}
		g := &Group{name: "a", Of: release.Agent, From: process.Origin{Source: c.from}}
		s, _ := (&Cluster{Version: v, TLS: TLS{On: c.tls}}).settle(&g.Daemons, attrtest.Map(9, flags))
		c.block.Range = attrtest.At(7)
		s.inContainer(&c.block, g)
		attrtest.Expect(t, s.fold(), c.says...)
		if got := g.Flags["docker_mesos_image"].Value; got != c.want {
			t.Errorf("%s: docker_mesos_image is %q, want %q", c.name, got, c.want)
		}
		if got := g.Flags["systemd_enable_support"].Value; (got == "false") != (c.from != nil) {
			t.Errorf("%s: systemd_enable_support is %q, and no systemd runs in containers", c.name, got)
		}
	}
}
