package zookeeper

import (
	"strings"
	"testing"
)

func TestInvalidRawOptions(t *testing.T) {
	for argument, want := range map[string]string{
		`java_options = ["-Da=1 -Db=2"]`:      "Invalid Java option",
		`java_options = [""]`:                 "Invalid Java option",
		`java_options = ["-Xmx2g"]`:           "Option has its own attribute",
		`environment = { "A B" = "1" }`:       "Invalid variable name",
		`environment = { JAVA_OPTS = "-ea" }`: "Variable is set elsewhere",
		`shell_lines = ["if true"]`:           "Invalid shell",
		`config_lines = ["dataDir: /srv"]`:    "Key is set elsewhere",
		`config_lines = ["server.9=a:28:38"]`: "Key is set elsewhere",
		`config_lines = ["site.rack=r1\\"]`:   "Unfinished line",
	} {
		if _, ds := evaluate(t, 1, argument); len(ds) != 1 || !strings.Contains(ds[0].Summary, want) {
			t.Errorf("%s: %v, want %s", argument, ds, want)
		}
	}
}

func TestServerLines(t *testing.T) {
	for value, want := range map[string]serverPorts{
		"a:28:38":                            {"28", "38", "", false},
		"[::1]:28:38:participant;0.0.0.0:21": {"28", "38", "21", false},
		"a:28:38:observer":                   {"28", "38", "", true},
		"a:28:38;10.0.0.1:21":                {"28", "38", "21", true},
		"a:28:38|b:28:38":                    {"28", "38", "", true},
	} {
		if got := readServerLine(value); got != want {
			t.Errorf("%s is %+v", value, got)
		}
	}
}
