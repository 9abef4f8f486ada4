package run

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/hcl/write"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// The baseline adds lines to main.cf.hcl after it was first read.
func TestAdoptCitesTheFinalFile(t *testing.T) {
	h := conformance.NewHost()
	h.Packages["zookeeperd"] = steps.PackageFact{Version: "3.4.13-3"}
	h.Services["zookeeper"] = conformance.Service{Active: "active", Enabled: "enabled", Started: h.Now}
	for path, content := range map[string]string{
		"/etc/zookeeper/conf/zoo.cfg": "dataDir=/tmp/zk\nclientPort=2181\nserver.1=192.0.2.1:2888:3888\n",
		"/tmp/zk/myid":                "1\n",
	} {
		h.Files[path] = conformance.Node{Kind: steps.Regular, Mode: 0o644, Content: content}
	}
	var text bytes.Buffer
	out, errs := view.NewStreams(&text, &text)
	ctx, signals := Listen(t.Context(), nil, nil)
	defer signals.Close()
	dir, hosts := t.TempDir(), memory{conformance.Hosts{"h1": h}}
	s, ds := Adopt(ctx, Options{
		Dir: dir, Providers: all.Providers(),
		Signals: signals,
		Env:     func(string) string { return "" },
		Hosts:   func(*eval.Result, HostOptions) (Hosts, diag.List) { return hosts, nil },
		View:    func(*eval.Result) view.Run { return view.NewHuman(out, errs, nil) },
	}, &Adoption{Name: "old", Hosts: []write.Host{{Name: "h1", Address: "192.0.2.1"}}})
	if s == nil {
		t.Fatal(ds)
	}
	s.Close()
	written, _ := os.ReadFile(filepath.Join(dir, "main.cf.hcl"))
	above, _, _ := strings.Cut(string(written), `"/tmp/zk"`)
	want := strconv.Itoa(strings.Count(above, "\n") + 1)
	cited := regexp.MustCompile(`temporary directory\s+on \S+ line (\d+)`).FindStringSubmatch(text.String())
	if !strings.Contains(above, "baseline") || cited == nil || cited[1] != want {
		t.Errorf("want a warning about line %s of\n%s\ngot\n%s", want, written, &text)
	}
}
