//go:build acceptance

package swarm

import (
	"regexp"
	"strings"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// Each of these steps prepares a hazard by hand, expects a refusal that names it, and removes the hazard again.

func (w *world) mustRefuse(reason string, args ...string) {
	w.t.Helper()
	r := w.dir.Run(w.t.Context(), append(args, "-auto-approve")...)
	if r.Code != refused || !strings.Contains(r.Stdout, reason) {
		w.t.Fatalf("want a refusal with %q:\n%s", reason, r)
	}
}

// mustRefuseRestart tries to give all engines a new option.
func (w *world) mustRefuseRestart(reason string) {
	w.t.Helper()
	w.config.Attempts++
	w.write()
	w.mustRefuse(reason, "apply")
	w.config.Attempts--
	w.write()
}

// addDependentUnit starts a unit that deletes a volume whenever Docker stops.
const addDependentUnit = `set -e
docker volume create notes
cat >/run/systemd/system/notes.service <<END
[Unit]
Requires=docker.service
After=docker.service
[Service]
RemainAfterExit=yes
ExecStop=/usr/bin/docker volume rm notes
END
systemctl daemon-reload
systemctl start notes`

func (w *world) restartUnderUnit() {
	w.on("s1", addDependentUnit)
	w.mustRefuseRestart("deletes the volumes of the unit notes.service")
	w.disturb("s1", "docker volume inspect notes && systemctl stop notes")
}

// editRoot gives Docker another data directory from its next start.
const editRoot = `set -e
docker run --rm -v drafts:/data ` + image + ` sh -c 'hostname >/data/draft'
cp -p /etc/docker/daemon.json /run/daemon.json
sed -i '1s|{|{"data-root": "/srv/docker",|' /etc/docker/daemon.json`

func (w *world) rebootWithUnreadRoot() {
	w.on("s1", editRoot)
	w.mustRefuse("drafts", "reboot", "-limit=s1")
	w.disturb("s1", "cp -p /run/daemon.json /etc/docker && docker volume rm drafts")
}

// failUpdate makes a service of others whose update is paused while its old task serves. It prints the node of that.
const failUpdate = `set -e
docker service create -q --name pets --no-resolve-image --update-order start-first \
  ` + image + ` sh -c '` + serve + `' >&2
docker service ps --format '{{.Node}}' pets
docker service update -dq --no-resolve-image --entrypoint missing pets >&2
timeout 120 sh -c 'until docker service inspect -f {{.UpdateStatus}} pets | grep -q paused; do sleep 1; done'`

// drainPausedUpdate tries to drain the only task of a service whose next tasks can't start.
func (w *world) drainPausedUpdate() {
	host := regexp.MustCompile(`(?m)^s\d$`).FindString(w.on("s1", failUpdate))
	w.mustRefuse("run docker service rollback: pets", "drain", host, "-reason=a history", "-allow=data-loss")
	w.disturb("s1", "docker service rm pets")
}

// waitForRoom makes a service of others that has data on s1, and whose task waits because its port is taken there.
const waitForRoom = `set -e
docker node update --label-add disk=ssd s1
docker run --rm -v mail:/data ` + image + ` sh -c 'hostname >/data/letter'
create() {
  docker service create -q --no-resolve-image --endpoint-mode dnsrr --constraint node.labels.disk==ssd \
    -p mode=host,published=8099,target=80 "$@" ` + image + ` sh -c '` + serve + `'
}
create --name squatter
create --name mail -d --mount src=mail,dst=/data
timeout 120 sh -c 'until docker service ps mail | grep -q Pending; do sleep 1; done'`

// labelForWaitingTask tries to let s2 take a task that waits for the node with its data.
func (w *world) labelForWaitingTask() {
	w.on("s1", waitForRoom)
	before := w.config
	w.config.Labelled, w.config.Drained = true, false
	w.write()
	w.mustRefuse("a task that waits for a node may start without it on s2", "apply")
	w.config = before
	w.write()
	w.disturb("s1", "docker service rm mail squatter && docker volume rm mail && docker node update --label-rm disk s1")
}

// addRivals makes two services of others with the same host port.
const addRivals = `for name in left right; do
  docker service create -q --name $name --no-resolve-image --endpoint-mode dnsrr --constraint node.labels.zone==a \
    -p mode=host,published=8098,target=80 ` + image + ` sh -c '` + serve + `' || exit
done`

// addRivalJob starts a job of others that has the same port on s2 until its container is stopped.
const addRivalJob = `set -e
docker service create -dq --name batch --mode replicated-job --restart-condition none --no-resolve-image \
  --endpoint-mode dnsrr --constraint node.hostname==s2 -p mode=host,published=8098,target=80 ` + image + ` httpd -f
timeout 120 sh -c 'until docker service ps batch | grep -q Running; do sleep 1; done'`

// moveLabelOfRivals tries to send two services to a node that can take only one, and then one to a node on which a job
// has its port. Without rivals, it must run there when apply ends.
func (w *world) moveLabelOfRivals() {
	if w.config.Drained || w.config.WithoutS3 {
		return
	}
	edit(func(c *config) { c.Zone = "s1 s3" })(w)
	w.on("s1", addRivals)
	w.config.Zone = "s2"
	w.write()
	w.mustRefuse("right: it may find no room on the other nodes (port 8098)", "apply")
	w.on("s1", "docker service rm right")
	w.on("s1", addRivalJob)
	w.mustRefuse("left: it may find no room on the other nodes (port 8098)", "apply")
	w.on("s2", "docker kill $(docker ps -qf name=batch)")
	suite.Until(w.t, w.lab, "s1", "docker service ps batch | grep Failed")
	w.on("s1", "docker service rm batch")
	w.must("apply", "-auto-approve")
	suite.Want(w.t, w.on("s2", "docker ps --format {{.Names}}"), `left\.1`)
	w.disturb("s1", "docker service rm left")
	edit(func(c *config) { c.Zone = "" })(w)
}

// moveProtectedPages tries to replace the routes of an app by one that lacks the protection of a path.
func (w *world) moveProtectedPages() {
	w.config.Moved = true
	w.write()
	w.mustRefuse("exposes the pages of http://web.test/admin at http://www.test/admin", "apply")
	w.config.Moved = false
	w.write()
}

// renameAdopted tries to replace an adopted service, which would stay, by one with an empty volume.
func (w *world) renameAdopted() {
	before := w.config
	if before.Adopted == "" {
		return
	}
	w.config.Adopted = strings.NewReplacer(`app "ledger" {`, `app "ledger" {`+"\nname = \"books\"\noverlap = true",
		"ledgerdata", "booksdata").Replace(before.Adopted)
	w.write()
	w.mustRefuse("leaves behind the volume ledgerdata", "apply")
	w.config = before
	w.write()
}

// rebootPausedByHand expects that a reboot names the return of a node that somebody has paused, and the files in /tmp.
func (w *world) rebootPausedByHand() {
	if w.config.Drained {
		return
	}
	w.on("s2", "mkdir -p /tmp/up && docker node update --availability pause s2 && "+
		"docker run -d --rm --name uploads -v /tmp/up:/up "+image+" httpd -f")
	r := w.dir.Run(w.t.Context(), "reboot", "-limit=s2", "-dry-run")
	suite.Want(w.t, r.Stdout, `availability goes from "pause" to "active"`, "deletes the files in /tmp/up")
	w.disturb("s2", "docker rm -f uploads && docker node update --availability active s2")
}
