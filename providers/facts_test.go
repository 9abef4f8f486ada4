package providers_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers"
)

func TestFactsShowOnlyPlainFlags(t *testing.T) {
	var block struct {
		Flags providers.Attr[map[string]string] `cf:"flags"`
	}
	var body providers.Body
	body.SetMap("flags", map[string]string{"gc_delay": "2days", "id": "7", "sentry": "https://k3y@example.com/1",
		"metrics_datadog_api_key": "0a1b2c3d4e5f", "ssl.keyStore.password": "sesame",
		"SASLAuthenticationProvider.superPassword": "sesame"}, "")
	got := providers.SchemaOf(&block).Facts(body).MainFacts()[0].After
	if !strings.Contains(got, "gc_delay 2days, id 7") || regexp.MustCompile(`k3y|0a1b|sesame`).MatchString(got) {
		t.Error(got)
	}
}
