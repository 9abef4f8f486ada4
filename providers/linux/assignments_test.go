package linux

import "testing"

// No file of variables makes the reader panic or loop, even if it includes itself.
func FuzzAssignments(f *testing.F) {
	for _, text := range []string{
		"ZK=`cat /etc/mesos/zk`\nexport PORT=5050 # usual\nLOGS=\"/var/log/$NAME\"\n",
		"A='x y'\nB=${A:-z}$(cat /etc/b)\n. /etc/default/mesos\n",
		"[Service]\nEnvironment=\"A=1\" B=2\n", "A=$((1/0))\nB=${A:9:-3}\nC=(1 2)\nD=\"\\\n", "A=~root/{1..3}*",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for name := range Assignments(text, func(string) string { return text }) {
			if name == "" {
				t.Errorf("%q sets a variable without a name", text)
			}
		}
	})
}
