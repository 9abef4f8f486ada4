package steps

import (
	flags "flag"
	"testing"
)

func TestMain(m *testing.M) {
	_ = flags.Set("test.parallel", "8") // the parallel tests mostly wait; the command line overrides this
	m.Run()
}
