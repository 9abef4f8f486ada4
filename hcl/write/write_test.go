package write

import (
	"os"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

type inner struct {
	Label string                            `cf:",label"`
	Key   providers.Attr[string]            `cf:"key"`
	Hosts providers.Attr[providers.Hosts]   `cf:"hosts"`
	Args  providers.Attr[map[string]string] `cf:"args"`
}

type outer struct {
	Name  providers.Attr[string]               `cf:"name" doc:"its name; default: usual"`
	Port  providers.Attr[int]                  `cf:"port" doc:"default: 80"`
	Hosts providers.Attr[providers.Hosts]      `cf:"hosts,required"`
	From  providers.Attr[providers.Ref]        `cf:"from"`
	List  providers.Attr[providers.StringList] `cf:"list"`
	Text  providers.Attr[string]               `cf:"text"`
	Any   providers.Attr[cty.Value]            `cf:"any"`
	Inner []inner                              `cf:"inner,block"`
}

func secret(s string) cty.Value { return cty.StringVal(s).Mark(providers.SensitiveMark) }

// TestFiles compares what is written of values that need care with testdata/want.txt.
func TestFiles(t *testing.T) {
	thing := providers.Found{Type: "thing", Labels: []string{"main"}, Notes: []string{strings.Repeat("A note that is longer than a line. ", 4)}}
	b := &thing.Body
	b.SetText("name", "usual", "")
	b.Set("port", cty.NumberIntVal(81), "")
	b.Set("hosts", providers.HostsNamed([]string{"m1", "m2", "a2", "10.0.0.9"}), "")
	b.Set("from", providers.RefTo("other.x"), "")
	b.SetList("list", []string{"${not} a %{template}", `a "quoted" word`, strings.Repeat("long ", 20)}, "")
	b.SetText("text", "one\ntwo\nthree\nfour\n", "m1:/etc/some/file.conf")
	b.Set("any", cty.ObjectVal(map[string]cty.Value{"a-b": cty.True, "c.d": cty.NumberFloatVal(1.5), "e": cty.EmptyTupleVal, "f": cty.NullVal(cty.String)}), "")
	b.Set("any", cty.TupleVal([]cty.Value{b.Attrs["any"].Value, cty.ObjectVal(map[string]cty.Value{
		"for": cty.StringVal("sales"), "uri": cty.StringVal("https://ci:open@files.example/a.tgz")})}), "")
	for _, name := range []string{"one", "two"} {
		var in providers.Body
		in.Set("key", secret("the "+name+" ${key}"), "m1:/etc/keys")
		in.SetMap("args", map[string]string{"n": "4", "version": "010", "on": "true", "float": "1.10", "db_password": "sesame", "token_file": "/etc/token",
			"docker_config": "{\"auths\": {\"r\": {\"auth\": \"b3BzOnB3\"}}}"}, "")
		if name == "one" {
			in.Set("hosts", providers.HostsNamed([]string{"a1", "a2"}), "")
		}
		b.Block("inner", in, name)
	}
	var labelled providers.Body
	labelled.SetMap("args", map[string]string{"HAPROXY_0_AUTH": "staff:ann:abMbH7WsHr7wQ", "HAPROXY_0_VHOST": "a"}, "")
	b.Block("inner", labelled, "labelled")
	again := providers.Found{Type: "thing", Labels: []string{"again"}}
	again.Body.Set("any", cty.ObjectVal(map[string]cty.Value{
		"traefik.frontend.auth.basic": cty.StringVal("ann:plain"), "SecretName": cty.StringVal("db"),
		"o": cty.StringVal("username=ann,password=rye")}), "")
	again.Body.SetList("list", []string{"--users=ann:$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/", "echo $1$2",
		"--db-password=barley", "--token-file=/etc/token", "--requirepass", "oats", "--no-password", "--tls"}, "")
	again.Body.Set("hosts", providers.HostsNamed([]string{"m1"}), "")
	var key providers.Body
	key.Set("key", secret("-----BEGIN\nKEY-----\n%{x}\n"), "a1:/etc/key")
	again.Body.Block("inner", key, "one")

	far := providers.Body{}
	far.Set("port", cty.NumberIntVal(2222), "")
	c := Configuration{Name: "prod", Blocks: []providers.Found{thing, again}, Baseline: plan.Baseline{`thing.main["a"]@m1`: {Fields: []string{"x", "y"}, Digest: "12ab"}},
		Hosts: []Host{{Name: "m1", Address: "10.0.0.1"}, {Name: "m2", Address: "10.0.0.2"}, {Name: "a1", Address: "a1.example.com"}, {Name: "a2", Address: "10.0.0.4", Settings: far}, {Name: "10.0.0.9", Address: "10.0.0.9"}, {Name: "spare", Address: "10.0.0.10"}},
		Kinds: map[string]*providers.Schema{"thing": providers.SchemaOf(outer{}), "host": providers.SchemaOf(providers.SSH{}), "ssh": providers.SchemaOf(providers.SSH{})}}
	c.SSH.SetText("user", "ops", "")
	got := ""
	for _, f := range c.Files() {
		mode := ""
		if f.Secret {
			mode = " (secret)"
		}
		got += "-- " + f.Name + mode + " --\n" + f.Content
	}
	const golden = "testdata/want.txt"
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("it is\n%s", got)
	}
}

// TestLong reads back what was written.
func TestLong(t *testing.T) {
	for _, want := range []string{"a$${b}\nc\nd\n", "a${b}\n%{c}\n%%{d}\n", "EOT\nx\ny\n", "x\n  EOT \ny\n", "x\ny\nEOT\n", "EOTS\nx\ny\n"} {
		e, ds := hclsyntax.ParseExpression([]byte(long(want)+"\n"), "", hcl.InitialPos)
		if ds.HasErrors() {
			t.Errorf("%q: %v", want, ds)
			continue
		}
		if v, ds := e.Value(nil); ds.HasErrors() || v.AsString() != want {
			t.Errorf("%q is read as %#v", want, v)
		}
	}
}
