package setting

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func command(text string) List {
	options, _, _ := JavaCommand(strings.Fields(text))
	return options
}

func TestWhatRemains(t *testing.T) {
	for _, c := range []struct {
		read                  func(string) List
		found, declared, want string
	}{
		{Shell, "# tuned\nexport JAVA_OPTS='-Xmx1g -Da=1'\nJAVA_OPTS=\"$JAVA_OPTS -Xmx2G\"",
			`JAVA_OPTS="$JAVA_OPTS -Xmx2048m"`, "-Da=1"},
		{Shell, "H=2g\nJVMFLAGS=-Xmx$H", "H=2g", "-Xmx2g"},
		{Shell, "JAVA_OPTS=\"$(cat /etc/options)\"\nulimit -n 9", "", "line 1 (JAVA_OPTS=…), ulimit -n 9"},
		{Shell, "CLASSPATH=$CLASSPATH:/a", "CLASSPATH=$CLASSPATH:/b", "line 1 (CLASSPATH=…)"},
		{Shell, "if true; then\n A=1\nfi\nlogin sesame", "", "line 1 (if …), line 4 (login …)"},
		{Shell, "A=sesame\nJAVA_OPTS='-Dssl.password=sesame -Dx.superDigest=a:sesame'", "",
			"A, -Dssl.password, -Dx.superDigest"},
		{Shell, "A=(1\nB=2", "B=2", "A"},
		{EnvironmentFile, "JAVA_OPTS=-Xss1m \\\n -Db=2\n; note\nA=\"x\ny\"\nB='$c'\nwhat now",
			"JAVA_OPTS=-Xss1024k\nB=\"\\$c\"", "A, -Db=2, line 7 (what …)"},
		{Unit, "[Service]\nType=forking\nNice=-5\nEnvironment=A=1 \"B=2 3\"\nAfter=network.target data.mount",
			"Environment=A=1", "Nice=-5, B, After=data.mount"},
		{command, "/usr/bin/java -cp a:b -ea --add-opens x/y=z Main -v", "java --add-opens=x/y=z Main", "-ea"},
	} {
		var remains []string
		for _, s := range c.read(c.found) {
			if c.read(c.declared).Covers(s) != plan.Covered {
				remains = append(remains, s.Text)
			}
		}
		if got := strings.Join(remains, ", "); got != c.want {
			t.Errorf("of\n%s\nremains %s\nwant    %s", c.found, got, c.want)
		}
	}
}

func TestDefaultsDeclareNothing(t *testing.T) {
	chosen := Java("-Xmx512m")
	usual := chosen.Imply(func(Setting) bool { return true })
	for _, found := range []Setting{Java("-Xmx2g")[0], DefaultHeap(nil, 8<<30)} {
		if found.Value != "2048" || usual.Covers(found) != plan.Undeclared || chosen.Covers(found) == plan.Undeclared {
			t.Errorf("%+v is %v by default, and %v by choice", found, usual.Covers(found), chosen.Covers(found))
		}
	}
}

func FuzzReaders(f *testing.F) {
	f.Add("export A B=${C:-1}$((2)) D+=x; declare -x E $F\nJAVA_OPTS=\"-Xmx1g ${}\"\nEnvironment=\"a")
	f.Add("A=${A:=1}\nB=~root\nC[1]=2\nexport \"D=1\"")
	f.Fuzz(func(_ *testing.T, text string) {
		for _, read := range []func(string) List{Shell, EnvironmentFile, Unit, command} {
			read(text)
		}
	})
}
