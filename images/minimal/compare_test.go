package minimal

import (
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
)

func TestCompare(t *testing.T) {
	files := func(change func([]f) []f) []f {
		out := []f{{name: "etc/"}, {name: "etc/a", text: "one"}, {name: "etc/b", text: "two"}, {name: "etc/l", link: "a"}}
		if change != nil {
			out = change(out)
		}
		return out
	}
	set := func(i int, to f) func([]f) []f {
		return func(l []f) []f { l[i] = to; return l }
	}
	base := []f{{name: "base", text: "x"}}
	config := v1.Config{Cmd: []string{"/app"}, Env: []string{"A=1", "B=2"}}
	first := image(t, config, base, files(nil))
	for name, c := range map[string]struct {
		other v1.Image
		want  string
	}{
		"same":       {image(t, config, base, files(nil)), ""},
		"content":    {image(t, config, base, files(set(2, f{name: "etc/b", text: "too"}))), "layer 2 (step 2), /etc/b, content: "},
		"size":       {image(t, config, base, files(set(2, f{name: "etc/b", text: "two!"}))), "layer 2 (step 2), /etc/b, size: 3 and 4"},
		"time":       {image(t, config, base, files(set(1, f{name: "etc/a", text: "one", time: 60}))), "layer 2 (step 2), /etc/a, time of change: 1970-01-01T00:00:00Z and 1970-01-01T00:01:00Z"},
		"mode":       {image(t, config, base, files(set(1, f{name: "etc/a", text: "one", mode: 0o600}))), "layer 2 (step 2), /etc/a, mode: 0644 and 0600"},
		"owner":      {image(t, config, base, files(set(1, f{name: "etc/a", text: "one", uid: 5}))), "layer 2 (step 2), /etc/a, owner: 0:0 and 5:0"},
		"link":       {image(t, config, base, files(set(3, f{name: "etc/l", link: "b"}))), "layer 2 (step 2), /etc/l, link: a and b"},
		"attribute":  {image(t, config, base, files(set(1, f{name: "etc/a", text: "one", xattr: "user.a"}))), `layer 2 (step 2), /etc/a, attributes:  and user.a="x"`},
		"fewer":      {image(t, config, base, files(func(l []f) []f { return l[:3] })), "layer 2 (step 2), /etc/l, there: there and not there"},
		"more":       {image(t, config, base, files(func(l []f) []f { return append(l, f{name: "new"}) })), "layer 2 (step 2), /new, there: not there and there"},
		"order":      {image(t, config, base, files(func(l []f) []f { l[1], l[2] = l[2], l[1]; return l })), "layer 2 (step 2), /etc/a, order of files: /etc/a and /etc/b"},
		"lowest one": {image(t, config, []f{{name: "base", text: "y"}}, files(set(2, f{name: "etc/b", text: "too"}))), "layer 1 (step 1), /base, content: "},
		"layers":     {image(t, config, base), "manifest, number of layers: 2 and 1"},
		"config":     {image(t, v1.Config{Cmd: []string{"/app"}, Env: []string{"A=1", "B=3"}}, base, files(nil)), `config, config.Env[1]: "B=2" and "B=3"`},
	} {
		d, err := Compare(t.Context(), first, c.other)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if d != nil {
			got = d.String()
			if d.Why == "" || d.Do == "" {
				t.Errorf("%s: nothing is said about the cause: %+v", name, d)
			}
		}
		if c.want == "" && got != "" || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestCompareCreated(t *testing.T) {
	img := image(t, v1.Config{}, []f{{name: "a"}})
	later, err := mutate.CreatedAt(img, v1.Time{})
	if err != nil {
		t.Fatal(err)
	}
	cfg, err := later.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	cfg = cfg.DeepCopy()
	cfg.Created = v1.Time{Time: cfg.Created.AddDate(1, 0, 0)}
	later, err = mutate.ConfigFile(later, cfg)
	if err != nil {
		t.Fatal(err)
	}
	d, err := Compare(t.Context(), img, later)
	if err != nil || d == nil || d.Where != "config" || d.Field != "created" || !strings.Contains(d.Do, "source_date_epoch") {
		t.Errorf("%+v %v", d, err)
	}
}

func TestCompareIndexes(t *testing.T) {
	arm, amd := &v1.Platform{OS: "linux", Architecture: "arm64"}, &v1.Platform{OS: "linux", Architecture: "amd64"}
	index := func(text string, platforms ...*v1.Platform) v1.ImageIndex {
		var idx v1.ImageIndex = empty.Index
		for _, p := range platforms {
			body := "same"
			if p == arm {
				body = text
			}
			idx = mutate.AppendManifests(idx, mutate.IndexAddendum{Add: image(t, v1.Config{}, []f{{name: "a", text: body}}), Platform: p})
		}
		return idx
	}
	for _, c := range []struct {
		a, b v1.ImageIndex
		want string
	}{
		{index("one", amd, arm), index("one", amd, arm), "<nil>"},
		{index("one", amd, arm), index("two", amd, arm), "layer 1 of linux/arm64 (step 1), /a, content"},
		{index("one", amd, arm), index("one", amd), "platforms: linux/amd64, linux/arm64 and linux/amd64"},
	} {
		d, err := CompareIndexes(t.Context(), c.a, c.b)
		if err != nil {
			t.Fatal(err)
		}
		got := "<nil>"
		if d != nil {
			got = d.String()
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
