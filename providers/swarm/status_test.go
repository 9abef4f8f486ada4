package swarm

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// A node's certificate is only a problem when Docker's own renewal is overdue.
func TestStatusOfCertificates(t *testing.T) {
	issued := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	public, key, _ := ed25519.GenerateKey(nil)
	c := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: issued, NotAfter: issued.AddDate(0, 0, 90)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, public, key)
	if err != nil {
		t.Fatal(err)
	}
	file := steps.OutputFact{Stdout: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})}
	for days, well := range map[int]bool{1: true, 72: true, 77: false, 91: false} {
		got := member{}.certificates(plan.Facts{nodeCertificate.Key(): file, rootCertificate.Key(): file,
			steps.Clock{}.Key(): steps.ClockFact{Now: issued.AddDate(0, 0, days)}})
		if len(got) != 1 || got[0].Well() != well {
			t.Errorf("a worker after %d days: %+v", days, got)
		}
	}
}
