package plan

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestSplitConsents(t *testing.T) {
	for list, want := range map[string][]string{
		"kills":                            {"kills"},
		"data-loss,shrink":                 {"data-loss", "shrink"},
		"data-loss:app.db,drops":           {"data-loss:app.db", "drops"},
		`kills:app.a["x,\"]:"],in-use:a.b`: {`kills:app.a["x,\"]:"]`, "in-use:a.b"},
	} {
		if got, err := SplitConsents(list); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %q, %v", list, got, err)
		}
	}
	for list, want := range map[string]string{
		"":                       `not ""`,
		"loss:app.db":            `not "loss"`,
		"data-loss:app.a,app.b":  `not "app.b"`,
		"data-loss:":             "lacks an address",
		"shrink:host.a":          "takes no address",
		"drops,data-loss:app.db": "doesn't limit drops",
	} {
		if _, err := SplitConsents(list); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", list, err, want)
		}
	}
}

func TestFlagSurvivesAShell(t *testing.T) {
	for _, target := range []string{"", "app.db@m1", `app.db["a"]`, `file.x["it's $HOME, *: !"]`, "app.db[0]"} {
		want := Consent{AllowDataLoss, target}
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf %s "+want.Flag()).Output()
		if err != nil {
			t.Fatal(err)
		}
		words, err := SplitConsents(strings.TrimPrefix(string(out), "-allow="))
		if err != nil || len(words) != 1 || ParseConsent(words[0]) != want {
			t.Errorf("%s became %q, %v", want.Flag(), words, err)
		}
	}
}
