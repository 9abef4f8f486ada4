package kubernetes

import "testing"

func TestCorefileKeepsTheLinesOfOthers(t *testing.T) {
	const before, after = ".:53 {\n    health {\n lameduck 5s\n }\n}\n", "# mesos {\nmy.mesos:53 {\n forward . ::1\n}\n"
	ours := forward{owner: "us", zones: []string{"mesos", "thisdcos.directory"}, servers: []string{"10.0.0.12"}}
	section, rest := forward{owner: "us"}.split(before + ours.section() + after)
	if section != ours.section() || rest != before+after || ours.obstacle(rest) != "" {
		t.Errorf("the section is %q, the rest %q, and the obstacle %q", section, rest, ours.obstacle(rest))
	}
	theirs := ours
	theirs.owner = "them"
	for _, corefile := range []string{"", before + theirs.section(), "mesos {\n}", "a.test dns://Mesos.:53 {\n}"} {
		if _, rest := ours.split(corefile); ours.obstacle(rest) == "" {
			t.Errorf("nothing is in the way in %q", corefile)
		}
	}
}
