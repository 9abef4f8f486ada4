package app

import (
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/providers"
)

func TestPortOfAVariableMayBeANumber(t *testing.T) {
	env := map[string]cty.Value{"DB_HOST": cty.StringVal("localhost"), "DB_PORT": cty.NumberIntVal(31000)}
	var b providers.Body
	b.Set("env", cty.ObjectVal(env), "")
	if got := TextsOf(b, "", nil)[0].Value; got != "localhost:31000" {
		t.Errorf("the address is %q", got)
	}
}
