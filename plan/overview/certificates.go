package overview

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// withoutPEM replaces the certificates of an edit by their names and dates, if its texts have nothing else.
func withoutPEM(d plan.Delta) plan.Delta {
	before, wasPEM := certificatesIn(d.Before)
	after, isPEM := certificatesIn(d.After)
	if wasPEM && isPEM && before != after {
		d.Before, d.After, d.Text = before, after, false
	}
	return d
}

func certificatesIn(text string) (summary string, ok bool) {
	var all []string
	for text = strings.TrimSpace(text); strings.HasPrefix(text, "-----BEGIN CERTIFICATE-----"); {
		block, rest := pem.Decode([]byte(text))
		if block == nil {
			return "", false
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return "", false
		}
		names := c.DNSNames
		if name := c.Subject.CommonName; name != "" && !slices.Contains(names, name) {
			names = slices.Insert(names, 0, name)
		}
		for _, ip := range c.IPAddresses {
			names = append(names, ip.String())
		}
		all = append(all, fmt.Sprintf("%s until %s (SHA-256 %.8s)", strings.Join(names, ", "),
			c.NotAfter.UTC().Format(time.DateOnly), plan.Hash(c.Raw)))
		text = strings.TrimSpace(string(rest))
	}
	return strings.Join(all, "; "), text == ""
}
