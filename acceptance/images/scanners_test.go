//go:build acceptance

package images

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/images/signature/sigstoretest"
)

// offline returns a function that runs a shell line with a tool in d. The defaults of syft and cosign are
// public hosts, so all their addresses, and a proxy for any other, are a server that has nothing.
func offline(t *testing.T, d harness.Dir, tool string) func(line string, env ...string) (string, error) {
	t.Helper()
	if _, err := exec.LookPath(tool); err != nil {
		t.Skip(tool + " is not installed")
	}
	nothing := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(nothing.Close)
	own := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "SYFT_CHECK_FOR_APP_UPDATE=false", "COSIGN_PASSWORD=word",
		"GRYPE_CHECK_FOR_APP_UPDATE=false", "GRYPE_DB_AUTO_UPDATE=false"}
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "TUF_MIRROR", "COSIGN_REKOR_URL"} {
		own = append(own, name+"="+nothing.URL)
	}
	return func(line string, env ...string) (string, error) {
		var stderr strings.Builder
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", line)
		cmd.Dir, cmd.Env, cmd.Stderr = d.Path, append(env, own...), &stderr
		out, err := cmd.Output()
		if err != nil {
			err = fmt.Errorf("%s: %w: %s", line, err, &stderr)
		}
		return string(out), err
	}
}

// TestCosign runs the commands of the manual, for an image with two platforms.
func TestCosign(t *testing.T) {
	needBuildKit(t)
	s := sigstoretest.New(t)
	s.Subject = "https://github.com/OWNER/REPOSITORY/.github/workflows/build.yml@refs/heads/main"
	d := at(t, map[string]string{"root.json": s.Root})
	d.Env = append(d.Env, s.Environ()...)
	run := offline(t, d, "cosign")
	if _, err := run("cosign generate-key-pair"); err != nil {
		t.Fatal(err)
	}
	manual, err := os.ReadFile(filepath.Join(root, "docs/apps/images.md"))
	if err != nil {
		t.Fatal(err)
	}
	commands := regexp.MustCompile(`(?m)^cosign verify(.*\\\n)*.*`).FindAllString(string(manual), -1)
	forBills := regexp.MustCompile("cosign verify-attestation[^`]*").FindString(string(manual))
	if len(commands) != 2 || forBills == "" {
		t.Fatalf("the manual has %q, and %q for an SBOM", commands, forBills)
	}
	for _, line := range commands {
		commands = append(commands, strings.Replace(line, "cosign verify", forBills, 1))
	}
	// The authority of the test stands in for the public one. cosign uses no log: for a key, the manual says so.
	trust := map[string][]string{
		"key":         {"COSIGN_TRUSTED_ROOT=root.json"},
		"certificate": {"COSIGN_TRUSTED_ROOT=root.json", "COSIGN_INSECURE_IGNORE_SCT=true", "COSIGN_INSECURE_IGNORE_TLOG=true"},
	}
	for how, sign := range map[string]string{
		"key": "key = file(\"cosign.key\")\npassword = \"word\"",
		"certificate": fmt.Sprintf("identity = \"https://github.com/OWNER/*\"\nissuer = %[1]q\nfulcio_url = %[1]q\n"+
			"rekor_url = %[1]q\ntrusted_root = file(\"root.json\")", s.URL),
	} {
		tag := shared.Registry.Host + "/cosign/" + how + ":1"
		here := strings.NewReplacer("registry.example.com/team/web:1.0", tag, "https://token.actions.githubusercontent.com", s.URL)
		// First the image is signed alone, as by earlier releases.
		for _, sbom := range []string{"", `sbom = ["spdx", "cyclonedx"]`} {
			write(t, d, "main.cf.hcl", fmt.Sprintf(`image "a" {
  from      = "scratch"
  platforms = ["linux/amd64", "linux/arm64"]
  copy {
    content = "Package: libssl3\nSource: openssl\nVersion: 3.0\n"
    to      = "/var/lib/dpkg/status"
  }
  tags = [%q]
  sign {
%s
  }
  %s
}`, tag, sign, sbom))
			must(t, d, 2, "image", "build", "-detailed-exitcode")
			must(t, d, 0, "plan", "-detailed-exitcode")
			for _, line := range commands {
				if !strings.Contains(line, " --"+how) {
					continue
				}
				out, err := run(here.Replace(line), trust[how]...)
				ofBill := strings.Contains(line, "verify-attestation")
				if (err != nil) != (ofBill && sbom == "") {
					t.Errorf("with %q, %s: %v", sbom, line, err)
				} else if ofBill && err == nil {
					wantBills(t, out, 2)
				}
			}
		}
	}
}

// wantBills checks the envelopes that cosign prints.
func wantBills(t *testing.T, out string, n int) {
	t.Helper()
	lines := strings.Fields(out)
	if len(lines) != n {
		t.Errorf("cosign accepts %d SBOMs instead of %d", len(lines), n)
	}
	for _, line := range lines {
		var e struct{ Payload string }
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(err)
		}
		statement, _ := base64.StdEncoding.DecodeString(e.Payload)
		want(t, string(statement), `SPDX-2.3`, `pkg:deb/debian/libssl3@3.0\?upstream=openssl`)
	}
}

// scan is what syft reports.
type scan struct {
	Artifacts []struct{ Type, Name, Version, PURL string }
	Distro    struct{ ID, VersionID string }
}

// wantWhatSyftFinds compares the SBOMs of an image, as syft reads them, with syft's own scan of the image.
// source is the image in syft's notation. It returns how many packages syft finds.
func wantWhatSyftFinds(t *testing.T, d harness.Dir, image, source string) int {
	t.Helper()
	run := offline(t, d, "syft")
	read := func(command string) (s scan) {
		out, err := run("syft "+command+" -o syft-json", "SYFT_REGISTRY_INSECURE_USE_HTTP=true")
		if err == nil {
			err = json.Unmarshal([]byte(out), &s)
		}
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	plain := strings.NewReplacer("%2B", "+", "%3A", ":", "%40", "@").Replace // libraries escape different signs
	oracle := read("scan " + source)
	for _, format := range []string{"spdx", "cyclonedx"} {
		write(t, d, "sbom.json", must(t, d, 0, "image", "sbom", "-format="+format, image).Stdout)
		ours, listed := read("convert sbom.json"), map[string]bool{}
		for _, p := range ours.Artifacts {
			listed[plain(p.PURL)], listed[p.Name+" "+strings.TrimPrefix(p.Version, "go")] = true, true
		}
		system := false
		for _, p := range oracle.Artifacts {
			// syft guesses the group of a jar that names none, and has a word for an unknown version.
			byName := p.Name + " " + strings.TrimPrefix(strings.TrimPrefix(p.Version, "go"), "UNKNOWN")
			exact := p.Type == "deb" || p.Type == "apk" || p.Type == "npm" || p.Type == "python"
			system = system || p.Type == "deb" || p.Type == "apk"
			if !listed[plain(p.PURL)] && (exact || !listed[byName]) {
				t.Errorf("the %s of %s lacks %s (%s)", format, image, byName, p.PURL)
			}
		}
		if system && ours.Distro != oracle.Distro {
			t.Errorf("the %s of %s has the distribution %v instead of %v", format, image, ours.Distro, oracle.Distro)
		}
	}
	t.Logf("%s: syft finds %d packages", image, len(oracle.Artifacts))
	return len(oracle.Artifacts)
}

// TestSyft compares the SBOMs of the examples, and of a whole distribution, with syft's.
func TestSyft(t *testing.T) {
	needBuildKit(t)
	base := shared.Bases() + "/node:26-slim"
	if wantWhatSyftFinds(t, at(t, nil), base, "registry:"+base) == 0 {
		t.Errorf("syft finds nothing in %s", base)
	}
	for _, name := range []string{"c", "go", "java", "nginx", "node", "python"} {
		t.Run(name, func(t *testing.T) {
			d := example(t, "image-"+name)
			must(t, d, 0, "image", "build")
			if wantWhatSyftFinds(t, d, "./image", "oci-dir:image") == 0 {
				t.Error("syft finds nothing")
			}
		})
	}
}
