package zookeeper

import (
	"strings"
	"testing"
)

func TestValuesAreEscapedForJava(t *testing.T) {
	text := settings{extra: map[string]string{"ssl.keyStore.password": `pa\ss é😀`}}.render("main", nil)
	if want := `ssl.keyStore.password=pa\\ss \u00e9\ud83d\ude00` + "\n"; !strings.Contains(string(text), want) {
		t.Errorf("%s lacks %s", text, want)
	}
}
