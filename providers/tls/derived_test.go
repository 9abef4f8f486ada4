package tls

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
)

// Other values would lock every closed cluster out. The password is from Python's hmac and base64.
func TestDerivationNeverChanges(t *testing.T) {
	w := &providers.World{Secret: secret.New("0123456789abcdef0123456789abcdef"), Secrets: &secret.Set{}}
	key := w.Key("prod/mesos.prod")
	if got := key.Password("principal operator").Reveal(); got != "2wjlbt7iczwcnwfk7ircfv6btdx3r3mv" {
		t.Errorf("the password is %s", got)
	}
	ca := Derived(key, "Mesos CA")
	if got := plan.Hash([]byte(ca.Certificate)); got != "976da151c214e0351dd52b58f0d956b7bd45d2a200e81729e7127d2d3e3e033c" {
		t.Errorf("the CA has the digest %s", got)
	}
	if Derived(w.Key("staging/mesos.prod"), "Mesos CA").Key.Reveal() == ca.Key.Reveal() {
		t.Error("two clusters have one key")
	}
}
