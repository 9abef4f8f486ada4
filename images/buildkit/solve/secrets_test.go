package solve

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/secret"
)

func TestValuesOfASecretFileAreHidden(t *testing.T) {
	for _, file := range []string{"DEBUG=true\nexport KEY='Rye4711=x'\r\n", "//npm.example.com/:_authToken=Rye4711=x",
		"{\n  \"key\": \"Rye4711=x\",\n}", "machine example.com\npassword Rye4711=x\n"} {
		var known secret.Set
		hide(&known, file)
		log := known.Redact("true: pg://u:Rye4711=x@db")
		if strings.Contains(log, "Rye") || !strings.Contains(log, "true") {
			t.Errorf("with the secret %q, the log is %q", file, log)
		}
	}
}
