package cli

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/examples"
)

// privateKeys returns the files that contain a private key in PEM.
func privateKeys(t *testing.T, files fs.FS) (found []string) {
	t.Helper()
	err := fs.WalkDir(files, ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err == nil && e.IsDir() && (name == ".git" || name == "dist"):
			return fs.SkipDir
		case err != nil || !e.Type().IsRegular():
			return err
		}
		text, err := fs.ReadFile(files, name)
		if at := bytes.Index(text, []byte("-----BEGIN ")); at >= 0 {
			for block, rest := pem.Decode(text[at:]); block != nil; block, rest = pem.Decode(rest) {
				if strings.HasSuffix(block.Type, "PRIVATE KEY") {
					found = append(found, name)
				}
			}
		}
		return err
	})
	if err != nil || len(found) == 0 {
		t.Fatalf("no file has a key: %v", err)
	}
	return found
}

// validate knows every key in the repository, in any argument.
func TestPublishedKeysAreNamedInEveryBlock(t *testing.T) {
	for _, name := range privateKeys(t, os.DirFS(checkout)) {
		path, err := filepath.Abs(filepath.Join(checkout, name))
		if err != nil {
			t.Fatal(err)
		}
		key, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		const file = "file \"key\" {\non = host.h\npath = \"/etc/key.pem\"\n"
		for _, block := range []string{
			fmt.Sprintf(file+"content = sensitive(%q)\n}", key),
			fmt.Sprintf(file+"source = %q\n}", path),
			fmt.Sprintf("command \"use\" {\non = host.h\ncommand = \"true\"\nenv = { KEY = %q }\n}", key),
		} {
			dir := t.TempDir()
			text := "host \"h\" { address = \"192.0.2.1\" }\n" + block
			if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			said, code := runOn(t.Context(), nil, "validate", dir)
			if code != exitOK || !strings.Contains(said, "Private key is public") {
				t.Errorf("validate doesn't warn of %s:\n%s", name, said)
			}
		}
	}
}

func TestPublishedKeysAreNamedAndReplaced(t *testing.T) {
	variables := map[string]string{
		"quickstart": `-var=secrets={agent="sesame-1",marathon="sesame-2",ops="sesame-3"}`}
	for _, key := range privateKeys(t, examples.FS) {
		name, _, _ := strings.Cut(key, "/")
		validate := func(dir string) (string, int) {
			args := append([]string{"validate"}, strings.Fields(variables[name])...)
			return runOn(t.Context(), nil, append(args, dir)...)
		}
		said, _ := validate(filepath.Join(checkout, "examples", name))
		if !strings.Contains(said, "Private key is public") {
			t.Errorf("validate accepts %s:\n%s", key, said)
		}
		dir := t.TempDir()
		runOn(t.Context(), nil, "init", "-from="+name, dir)
		if said, code := validate(dir); code != exitOK || strings.Contains(said, "Warning") {
			t.Errorf("after init -from=%s:\n%s", name, said)
		}
	}
}
