package sandbox

import (
	"testing"

	"github.com/clusterform/clusterform/providers/linux"
)

func TestQuoteIsTheTasksOwnLine(t *testing.T) {
	stderr := []string{"No such table: users",
		"I20270109 13:05:56.391139 20831 openssl.cpp:645] Will not verify server certificates!",
		"NOTE: Set LIBPROCESS_SSL_VERIFY_SERVER_CERT=1 to enable peer certificate verification"}
	if got := linux.LastLogged(stderr, ownLine); got != stderr[0] {
		t.Errorf("it quotes %q", got)
	}
}
