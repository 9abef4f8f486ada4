package docker

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestOnlyAnAnswerOfTheRegistryPasses(t *testing.T) {
	bin := t.TempDir()
	for name, script := range map[string]string{"docker": `echo "$SAID" >&2; exit 1`, "systemctl": "true"} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+script), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := exec.LookPath("timeout"); err != nil {
		t.Skip(err)
	}
	for said, reached := range map[string]bool{
		"manifest for r:5000/web:clusterform-no-such-tag not found: manifest unknown":    true,
		`failed to resolve reference "r:5000/web:clusterform-no-such-tag": x: not found`: true,
		`Head "http://r:5000/v2/web/manifests/x": no basic auth credentials`:             true,
		"pull access denied for web, repository does not exist":                          true,
		`Get "https://r:5000/v2/": http: server gave HTTP response to HTTPS client`:      false,
		`Get "https://r:5000/v2/": x509: certificate signed by unknown authority`:        false,
		`Get "https://r:5000/v2/": dial tcp 10.0.0.13:5000: connect: permission denied`:  false,
		"timeout: failed to run command: docker: not found":                              false,
		"": false,
	} {
		cmd := exec.Command("sh", "-c", Undeclared(DefaultSocket).Reaches("r:5000/web").Script)
		cmd.Env = []string{"SAID=" + said, "PATH=" + bin + ":" + os.Getenv("PATH")}
		if out, err := cmd.CombinedOutput(); (err == nil) != reached {
			t.Errorf("%q: %v, %s", said, err, out)
		}
	}
}
