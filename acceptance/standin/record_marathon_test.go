//go:build acceptance

package standin_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"syscall"
)

// marathonRig adds a Marathon to a rig. Its masters are below /mesos in ZooKeeper.
type marathonRig struct {
	*rig
	zk                 string
	stopZooKeeper      func()
	port               int
	p                  *process
	marathon           server
	leader, info, apps source
}

func newMarathonRig(s *stage) *marathonRig {
	r := &marathonRig{rig: newRig(s), port: freePort(s.t)}
	r.zk, r.stopZooKeeper = zooKeeper(s)
	r.marathon = serverAt("marathon", r.port).as("operator", "right")
	r.leader, r.info = r.marathon.get("/v2/leader"), r.marathon.get("/v2/info")
	r.apps = r.marathon.get("/v2/apps?embed=apps.tasks&embed=apps.lastTaskFailure")
	return r
}

// runMarathon replaces Marathon. env has its flags, as the packages pass them; later ones override earlier ones.
func (r *marathonRig) runMarathon(env ...string) {
	r.t.Helper()
	stop(r.p)
	r.p = r.run("marathon", append([]string{"JAVA_OPTS=-Xmx300m -XX:TieredStopAtLevel=1", "LIBPROCESS_IP=127.0.0.1",
		"MESOS_NATIVE_JAVA_LIBRARY=" + r.root + "/usr/lib/libmesos.so",
		"MARATHON_ZK=" + r.zk + "/marathon", "MARATHON_MASTER=" + r.zk + "/mesos", "MARATHON_HOSTNAME=127.0.0.1",
		"MARATHON_HTTP_ADDRESS=127.0.0.1", "MARATHON_HTTP_PORT=" + strconv.Itoa(r.port), "MARATHON_MESOS_USER=root",
		"MARATHON_MESOS_ROLE=apps", "MARATHON_HTTP_CREDENTIALS=operator:right"}, env...))
}

func (r *marathonRig) startMaster(args ...string) {
	r.t.Helper()
	r.rig.startMaster(append([]string{"--zk=" + r.zk + "/mesos", "--quorum=1"}, args...)...)
}

func (r *marathonRig) awaitRegistration() {
	r.t.Helper()
	r.await(r.summary, "frameworks.connected", "true")
	waitFor(r.t, "Marathon to know its id", func() bool { return r.value(r.info, "frameworkId") != "" })
}

// deployed waits for the end of all deployments.
func (r *marathonRig) deployed() {
	r.t.Helper()
	waitFor(r.t, "the end of the deployment", func() bool {
		_, body := r.marathon.get("/v2/deployments").ask()
		return body == "[]"
	})
}

func playMarathon(s *stage) {
	r := newMarathonRig(s)
	send, agent := r.marathon.send, "--master="+r.zk+"/mesos"
	groups := r.marathon.get("/v2/groups?embed=group.groups&embed=group.apps&embed=group.pods")
	r.runMarathon()
	r.await(r.leader, "status", "200")
	r.fault("no master runs", r.leader, r.info, r.apps)

	r.startMaster("--agent_ping_timeout=3secs", "--max_agent_ping_timeouts=3")
	r.startAgent(agent)
	r.awaitRegistration()
	r.well("Marathon has registered", r.leader, r.info, r.apps, groups, r.frameworks)

	r.fault("a request has no password, or is for an unknown app", serverAt("marathon", r.port).get("/v2/info"),
		r.marathon.get("/v2/apps/web"))

	sign := write(s.t, filepath.Join(r.dir, "healthy"), "")
	answer := send(http.MethodPut, "/v2/apps/web", `{"cmd":"exec sleep 1000","cpus":0.1,"mem":64,"labels":{"team":"a"},`+
		`"portDefinitions":[],"backoffSeconds":300,"unreachableStrategy":{"inactiveAfterSeconds":600,`+
		`"expungeAfterSeconds":900},"healthChecks":[{"protocol":"COMMAND",`+shell("test -e "+sign)+
		`,"intervalSeconds":1,"delaySeconds":0,"gracePeriodSeconds":0,"maxConsecutiveFailures":1000}]}`)
	r.deployed()
	r.well("an app is healthy", answer, r.info, r.apps, groups)

	first := r.value(r.apps, "apps.tasks.id")
	answer = send(http.MethodPut, "/v2/apps/web", `{"instances":2}`)
	r.deployed()
	r.well("it gets a second instance", answer, r.apps)

	killAndScale := func(task string) source {
		return send(http.MethodPost, "/v2/tasks/delete?scale=true", fmt.Sprintf(`{"ids":[%q]}`, task))
	}
	answer = killAndScale(first)
	r.deployed()
	r.well("the first task is killed, and the app scaled down", answer, r.apps)

	r.fault("that request is repeated", killAndScale(first), r.apps)

	answer = send(http.MethodPost, "/v2/apps/web/restart", "")
	r.deployed()
	r.well("the app is restarted", answer, r.apps)

	old := r.value(r.apps, "apps.tasks.id")
	remove(s, sign)
	r.await(r.apps, "apps.tasks.healthCheckResults.alive", "false")
	r.fault("its task fails the health check", r.apps)

	r.startAgent(agent, "--launcher_dir="+r.dir, "--executor_reregistration_timeout=4secs")
	r.apps = r.apps.withoutLauncher()
	send(http.MethodPut, "/v2/apps/web", `{"instances":2}`)
	r.await(r.apps, "apps.lastTaskFailure.state", "TASK_FAILED")
	r.fault("a second instance can't start, so the deployment locks the app", killAndScale(old), r.apps, groups)

	r.a.signal(syscall.SIGKILL)
	r.await(r.masterMetrics, "master/tasks_unreachable", "1")
	waitFor(s.t, "Marathon to miss the task", func() bool { return r.value(r.apps, "apps.tasksRunning") == "0" })
	r.fault("the agent is unreachable", r.apps)

	send(http.MethodDelete, "/v2/apps/web?force=true", "")
	r.await(r.apps, "apps.id", "")
	r.fault("the app is deleted", r.apps, groups)

	r.stopZooKeeper()
	r.fault("ZooKeeper is down", exit("marathon", r.p), r.leader)
}

func playMarathonEnds(s *stage) {
	r := newMarathonRig(s)
	r.startMaster()
	r.startAgent("--master=" + r.zk + "/mesos")
	r.runMarathon("MARATHON_MESOS_AUTHENTICATION_PRINCIPAL=apps")
	r.awaitRegistration()
	deployments := r.marathon.get("/v2/deployments")
	sign, end := write(s.t, filepath.Join(r.dir, "healthy"), ""), filepath.Join(r.dir, "end")
	deploy := func(command, check string) {
		r.marathon.send(http.MethodPut, "/v2/apps/db", fmt.Sprintf(`{"cmd":%q,"cpus":0.1,"mem":64,`, command)+
			`"portDefinitions":[],"taskKillGracePeriodSeconds":300,"container":{"type":"MESOS","volumes":[`+
			`{"containerPath":"data","mode":"RW","persistent":{"size":10}}]},"healthChecks":[{"protocol":"COMMAND",`+
			shell(check)+`,"intervalSeconds":1,"delaySeconds":0,"gracePeriodSeconds":0,"maxConsecutiveFailures":1000}]}`)
	}
	deploy("exec sleep 1000", "test -e "+sign)
	r.deployed()
	r.well("an app with a volume is healthy", r.apps, deployments)

	remove(s, sign)
	r.await(r.apps, "apps.tasks.healthCheckResults.alive", "false")
	old := r.value(r.apps, "apps.tasks.id")
	deploy("trap '' TERM; until test -e "+end+"; do sleep 0.1; done", "true")
	r.marathon.send(http.MethodPost, "/v2/tasks/delete", fmt.Sprintf(`{"ids":[%q]}`, old)) // or the update never begins
	r.deployed()
	r.fault("an update has repaired it, and the result of the old task stays", r.apps, deployments)

	r.marathon.send(http.MethodDelete, "/v2/apps/db", "")
	r.await(r.apps, "apps.id", "")
	r.fault("it is deleted, and its task goes on", r.apps, deployments)

	write(s.t, end, "")
	r.deployed()
	r.well("the task has ended", deployments)
}

func playMarathonOffers(s *stage) {
	r := newMarathonRig(s)
	r.startMaster()
	r.startAgent("--master=" + r.zk + "/mesos")
	r.runMarathon("MARATHON_ACCEPTED_RESOURCE_ROLES_DEFAULT_BEHAVIOR=reserved")
	r.awaitRegistration()
	queue := r.marathon.get("/v2/queue")
	deploy := func(more string) {
		r.marathon.send(http.MethodPost, "/v2/apps",
			`{"id":"/web","cmd":"exec sleep 1000","cpus":0.01,"mem":32,"portDefinitions":[]`+more+"}")
	}
	deploy(`,"user":"root","acceptedResourceRoles":["*"]`)
	r.deployed()
	r.well("an app that accepts unreserved resources runs", r.apps, queue)

	r.marathon.send(http.MethodDelete, "/v2/apps/web", "")
	r.deployed()
	deploy("")
	r.await(queue, "queue.processedOffersSummary.rejectSummaryLastOffers.declined", "0, 1")
	r.fault("an app accepts only reserved resources", r.apps, queue)
}

func playMarathonStarts(s *stage) {
	r := newMarathonRig(s)
	refused := func(title string, env ...string) {
		s.t.Helper()
		r.runMarathon(env...)
		r.fault(title, exit("marathon", r.p))
	}
	refused("a flag has a wrong type", "MARATHON_HTTP_PORT=none")
	refused("a feature is unknown", "MARATHON_ENABLE_FEATURES=unknown")

	all := write(s.t, filepath.Join(r.dir, "credentials"), `{"credentials":[{"principal":"apps","secret":"right"}]}`)
	r.startMaster("--credentials="+all, "--authenticate_frameworks")
	credential := func(secret string) []string {
		return []string{"MARATHON_MESOS_AUTHENTICATION=", "MARATHON_MESOS_AUTHENTICATION_PRINCIPAL=apps",
			"MARATHON_MESOS_AUTHENTICATION_SECRET_FILE=" + write(s.t, filepath.Join(r.dir, secret), secret)}
	}
	refused("its port is in use", append(credential("right"), "MARATHON_HTTP_PORT="+strconv.Itoa(r.masterPort))...)
	refused("its secret is wrong", credential("wrong")...)

	if r.standInsStop() {
		return
	}
	refused("ZooKeeper is down (the stand-in waits for it)",
		fmt.Sprintf("MARATHON_ZK=zk://127.0.0.1:%d/marathon", freePort(s.t)))
	refused("libmesos is missing (the stand-in doesn't load it)", "MESOS_NATIVE_JAVA_LIBRARY="+r.dir+"/missing.so")
}

func playMarathonExits(s *stage) {
	r := newMarathonRig(s)
	r.startMaster()
	r.runMarathon()
	r.awaitRegistration()
	id := r.value(r.info, "frameworkId")
	r.fault("the leader abdicates", r.marathon.send(http.MethodDelete, "/v2/leader", ""), exit("marathon", r.p))

	subscribe(s.t, r.master.url, id, "").call(`"type":"TEARDOWN"`)
	r.runMarathon()
	r.fault("the masters have removed its framework", exit("marathon", r.p))

	if r.standInsStop() {
		return
	}
	r.runMarathon("MARATHON_ZK=" + r.zk + "/second")
	r.awaitRegistration()
	r.startMaster()
	r.fault("the leading master restarts (the stand-in registers again instead)", exit("marathon", r.p))
}
