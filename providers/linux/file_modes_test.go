package linux

import (
	"io/fs"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/steps"
)

func TestModesOfFiles(t *testing.T) {
	const password, public = "PORT=1\nSTORE_TOKEN='sesame'\n", "PORT=1\n"
	block := func(content string, mode fs.FileMode) File {
		f := File{Path: "/etc/store.conf", Content: []byte(content), Mode: mode, block: true}
		f.guessFrom(f.Content, guess.File)
		return f
	}
	ofDaemon := File{Path: "/etc/default/store", Content: []byte(password), Mode: 0o644}.OfDaemon("test")
	withReader := ofDaemon
	withReader.Reader = "store"
	declared := File{Path: "/etc/store.conf", Secret: secret.New(password), block: true}
	for name, c := range map[string]struct {
		file File
		// has is the mode of a file of store:store on the host, 0 for none.
		has        fs.FileMode
		made, same bool
		want       string
	}{
		"a new file":                     {file: block(public, 0), want: "0644 root:root"},
		"a form":                         {file: block(`Password: <input name="p">`, 0), want: "0644 root:root"},
		"a sentence":                     {file: block("Lost password: call us\n", 0), want: "0644 root:root"},
		"code":                           {file: block("const token = await getToken();\n", 0), want: "0644 root:root"},
		"a new secret":                   {file: block(password, 0), want: "0600 root:root"},
		"a new secret with a mode":       {file: block(password, 0o644), want: "0644 root:root"},
		"a found file":                   {file: block(public, 0), has: 0o664, want: "0664 store:store"},
		"a found private file":           {file: block(password, 0), has: 0o640, want: "0640 store:store"},
		"a found file with a named mode": {file: block(public, 0o600), has: 0o644, want: "0600 store:store"},
		"a secret in a found open file":  {file: declared, has: 0o644, want: "0640 store:store"},
		"our file, opened by hand":       {file: block(public, 0), has: 0o666, made: true, want: "0644 root:root"},
		"our secret, given to a reader":  {file: block(password, 0), has: 0o640, made: true, want: "0640 store:store"},
		"a found secret that stays": {file: block(password, 0), has: 0o644, same: true,
			want: "0640 store:store access"},
		"our secret, opened by hand":      {file: declared, has: 0o644, made: true, same: true, want: "0600 root:root"},
		"a daemon's secret":               {file: ofDaemon, has: 0o644, want: "0600 root:root"},
		"a daemon's secret with a reader": {file: withReader, want: "0640 root:store"},
		"a daemon's restricted file":      {file: ofDaemon, has: 0o640, want: "0640 store:store"},
	} {
		have := steps.FileFact{Kind: steps.Absent}
		if c.has != 0 {
			have = steps.FileFact{Kind: steps.Regular, Mode: uint32(c.has), Owner: "store", Group: "store"}
		}
		if c.same {
			have.Digest = c.file.digest()
		}
		in := plan.Input{Facts: plan.Facts{c.file.query().Key(): have}}
		if c.made {
			in.Owned = new(c.file.Claim())
		}
		change, got := c.file.Diff(in), ""
		switch op := change.Ops[len(change.Ops)-1].(type) {
		case steps.WriteFile:
			got = octal(op.Mode) + " " + op.Owner + ":" + op.Group
		case steps.SetMeta:
			got = octal(op.Mode) + " " + op.Owner + ":" + op.Group
		}
		for _, e := range change.Effects {
			got += " " + e.Needs
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestBaselinesHaveTheDefaultMode(t *testing.T) {
	file := File{Path: "/etc/default/store", Content: []byte("TOKEN=sesame\n")}.OfDaemon("test")
	in := plan.Input{Facts: plan.Facts{file.query().Key(): steps.FileFact{Kind: steps.Regular, Mode: 0o600}}}
	if deltas := file.AsReleased().Diff(in).Deltas; len(deltas) < 2 || deltas[1].After != "0644" {
		t.Errorf("a released baseline doesn't match %v", deltas)
	}
}
