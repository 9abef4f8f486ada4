package daemon

import (
	"encoding/json"
	"os"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Credential is one entry of a credentials file.
type Credential struct {
	Principal string `json:"principal"`
	Secret    string `json:"secret"`
}

// ReadCredentials reads a --credentials file: JSON with a list named credentials,
// or before 1.11.0 also a principal and a secret per line. flag is named in the
// error, which is the daemon's own text.
func ReadCredentials(b Build, path, flag string) (map[string]string, error) {
	data, err := readSecret(path, flag, "credentials")
	if err != nil {
		return nil, err
	}
	var file struct{ Credentials []Credential }
	if err := parseSecret(data, flag, &file); err != nil {
		if b.AtLeast("1.11.0") {
			return nil, err
		}
		for line := range strings.SplitSeq(strings.TrimSpace(string(data)), "\n") {
			f := strings.Fields(line)
			if len(f) != 2 {
				return nil, info.Says("Invalid credential format at line: %s (see --%s flag)", line, flag)
			}
			file.Credentials = append(file.Credentials, Credential{f[0], f[1]})
		}
	}
	out := map[string]string{}
	for _, c := range file.Credentials {
		out[c.Principal] = c.Secret
	}
	return out, nil
}

// ReadCredential reads a --credential file, as ReadCredentials for one entry.
func ReadCredential(b Build, path, flag string) (Credential, error) {
	var c Credential
	data, err := readSecret(path, flag, "credential")
	if err != nil {
		return c, err
	}
	if err := parseSecret(data, flag, &c); err != nil {
		f := strings.Fields(string(data))
		if b.AtLeast("1.11.0") || len(f) != 2 {
			return c, err
		}
		c = Credential{f[0], f[1]}
	}
	return c, nil
}

func readSecret(path, flag, what string) ([]byte, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, info.Says("Failed to read %s file '%s': %s (see --%s flag)", what, path, Reason(err), flag)
	}
	return data, nil
}

func parseSecret(data []byte, flag string, into any) error {
	if _, err := (release.Flag{Type: release.PathOrJSON}).Read(string(data)); err != nil {
		return info.Says("Invalid json format: %s (see --%s flag)", strings.TrimSpace(err.Error()), flag)
	}
	return json.Unmarshal(data, into)
}
