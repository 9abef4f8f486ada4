package steps

import (
	"strings"
	"testing"
)

// Mesos daemons print pages of output after the reason of their end.
func TestLogsTellTheReason(t *testing.T) {
	many := func(n int, line string) string { return strings.Repeat(line+"\n", n) }
	const (
		info  = "I1120 19:45:57.084249 15593 state.cpp:68] Recovering state"
		frame = "    @     0x7f1d971615e0  google::LogMessage::SendToLog()"
		ended = "mesos-slave.service: Main process exited, code=exited, status=1/FAILURE\n"
		again = "mesos-slave.service: Scheduled restart job, restart counter is at 1.\nStarted Mesos Agent.\n"
		exit  = "E0103 03:00:00.1 7 slave.cpp:8366] EXIT with status 1: Read-only file system\n"
	)
	advice := "If recovery failed due to a change\n" + many(14, "docker rmi")
	cases := []struct{ name, log, want, not string }{
		{"another agent than it was", many(30, info) + "E1120 19:45:57.093212 15595 slave.cpp:8366] EXIT with status 1: Failed to perform recovery: Incompatible agent info detected. \n\nOld agent info:\nhostname: \"a1\"\n" +
			many(60, "resources {") + "these commands will erase all containers and images from this host,\ndocker rmi $(docker images -q)\n\nFinally, restart the agent.\n" + ended, `hostname: "a1"`, "docker rmi"},
		{"a flag, as older versions refuse it", many(30, info) + "Failed to load unknown flag 'quorom'\n\nUsage: mesos-master [options]\n\n" + many(700, "  --zk=VALUE    ZooKeeper URL (used for leader election amongst masters)") + ended, "unknown flag 'quorom'", "--zk"},
		{"an abort", many(30, info) + "F1120 19:33:15.909147 19867 attributes.cpp:168] Invalid attribute key:value pair 'rack'\n*** Check failure stack trace: ***\n" + many(40, frame) + ended, "pair 'rack'", "@"},
		{"an end after others", "E1120 19:45:57.093212 15595 slave.cpp:8366] EXIT with status 1: long ago\n" + many(60, "resources {") + "Started Mesos Agent.\nFailed to load unknown flag 'x'\n", "unknown flag 'x'", "long ago"},
		{"a daemon that runs", "E1120 19:45:57.093212 15595 slave.cpp:8366] long ago\nStarted Mesos Agent.\n" +
			many(30, info) + "last\n", info + "\nlast", "long ago"},
		{"glog can't write its file", "COULD NOT CREATE A LOGGINGFILE 20270103-040445.7!" + exit +
			many(30, info) + ended, "Read-only file system", "docker rmi"},
		{"other threads log on", exit + advice + many(9, info) + ended, "Read-only file system", "docker rmi"},
		{"it was started again", exit + advice + ended + again + many(30, info), "Read-only file system", "docker rmi"},
		{"a warning of several lines", "W0103 03:00:00.1 7 openssl.cpp:300] Error with certificate at depth: 0\n" +
			"Issuer: a\nSubject: b\nError (10): certificate has expired\n" +
			many(30, "W0103 03:00:00.2 7 process.cpp:1480] Failed to link\n"+info) +
			many(30, "I0103 03:00:01.1 7 http.cpp:1436] HTTP GET for /master/slaves"), "has expired", "HTTP GET"},
		{"a warning of Java", "2027-01-03 03:00:00,1 - WARN  [Accept@37] - Too many connections from /10.0.0.11\n" +
			many(30, "\tat a.B.run(B.java:1)") + many(30, "INFO  [Learner@1] - Revalidating"), "Too many", "B.java"},
		{"a server that a gate asks", "Cannot open channel to 3\n" +
			many(60, "INFO  [NIOServerCnxn@517] - Processing srvr command from /127.0.0.1:5"), "channel to 3", "srvr"},
		{"an agent that ends an executor", "I0103 03:00:00.1 7 slave.cpp:7605] Terminating executor 'a' of " +
			"framework b because it did not register within 10ms\n" + many(30, info) +
			many(9, "I0103 03:00:01.1 7 gc.cpp:95] Scheduling"), "within 10ms", "gc.cpp"},
		{"another program", many(30, "nothing") + "no such file: x\n", "no such file: x", "\x00"},
	}
	eachShell(t, func(t *testing.T, sh []string) {
		h := systemdHost(t)
		h.write(t, "fake-bin/journalctl", "#!/bin/sh\ncase $1 in --sync) ;; *) cat \"$ROOT/journal\" ;; esac\n", 0o755)
		for _, c := range cases {
			h.write(t, "journal", c.log, 0o644)
			h.write(t, "units/a.service", "Result=exit-code\nExecMainStatus=1\n", 0o644)
			h.write(t, "units/a.service.fails", "", 0o644)
			got := h.do(t, sh, ServiceDo{Name: "a", Verb: Start}).Output
			if !strings.Contains(got, c.want) || strings.Contains(got, c.not) || strings.Count(got, "\n") > 21 {
				t.Errorf("%s: %s", c.name, got)
			}
		}
	})
}

// The journal has only systemd's own lines about the daemon of an init script.
func TestLogOfAnInitScript(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := systemdHost(t)
		h.write(t, "fake-bin/journalctl", "#!/bin/sh\necho 'Started LSB: a.'\n", 0o755)
		h.write(t, "run/systemd/generator.late/a.service", "", 0o644)
		h.write(t, "var/log/a/a.log", "myid file is missing\n", 0o644)
		h.write(t, "units/a.service", "Result=exit-code\nExecMainStatus=1\n", 0o644)
		h.write(t, "units/a.service.fails", "", 0o644)
		if got := h.do(t, sh, ServiceDo{Name: "a", Verb: Start}).Output; !strings.Contains(got, "myid file is missing") {
			t.Error(got)
		}
	})
}
