package zookeeper

import (
	"bytes"
	"encoding/binary"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/tls"
	"github.com/clusterform/clusterform/steps"
)

// With the secret, zoo.cfg names a super user, whom no ACL binds. So a new secret needs only a restart to take over, also
// of restored data. Servers accept each other by certificates of a CA that signs nothing else.

const (
	superDigest = "DigestAuthenticationProvider.superDigest"
	superUser   = "admin"
	bindAddress = "clientPortAddress"
	// accessDir isn't in confDir, which belongs to the package.
	accessDir = "/etc/clusterform-zookeeper"
	// storePassword protects nothing: the mode of the file does. It stays, so that zoo.cfg and the keystore fit each
	// other in every pass.
	storePassword = "zookeeper"
)

// Seal exists on the host of a server that a secret has closed.
var Seal = steps.File{Path: accessDir + "/seal"}

// close adds the defaults of the secret to the keys of zoo.cfg. Those of the block win.
func (e *ensemble) close(key *providers.Key) {
	if key == nil {
		return
	}
	own := keysIn([]byte(strings.Join(e.lines, "\n")))
	maps.Copy(own, e.extra)
	e.extra, e.key = maps.Collect(maps.All(e.extra)), key
	if own[superDigest] == "" {
		e.admin = key.Password(superUser)
		e.extra[superDigest] = zk.DigestACL(0, superUser, e.admin.Reveal())[0].ID
	}
	if len(e.servers) > 1 && own[sslQuorum]+own["quorum.auth.enableSasl"] == "" && len(quorumTLS(own)) == 0 {
		e.peersCA = tls.Derived(key, "ZooKeeper CA")
		maps.Copy(e.extra, map[string]string{sslQuorum: "true",
			"ssl.quorum.keyStore.location": accessDir + "/server.jks", "ssl.quorum.keyStore.password": storePassword,
			"ssl.quorum.trustStore.location": accessDir + "/ca.pem"})
	}
	e.secret = e.secret || keys().hides(e.extra)
}

// binds returns the only address on which a server accepts clients, "" for all.
func (e *ensemble) binds(me member) string {
	_, own := e.extra[bindAddress]
	if own || e.unbound || !me.private && e.key == nil || me.resolved != "" || net.ParseIP(me.address) == nil ||
		keysIn([]byte(strings.Join(e.lines, "\n")))[bindAddress] != "" {
		return ""
	}
	return me.address
}

// addCertificate gives a server its certificate for the peers, if the secret provides one.
func (e *ensemble) addCertificate(d *daemon.Daemon, me member) {
	if e.peersCA == nil {
		return
	}
	c := e.peersCA.Issued(me.host).For(me.address, me.resolved).
		WithKeystore(accessDir+"/server.jks", secret.New(storePassword))
	c.Path, c.KeyPath, c.Authorities = accessDir+"/cert.pem", accessDir+"/key.pem", accessDir+"/ca.pem"
	c.Owner, c.Group, c.Parents = e.user, e.ownerGroup(), true
	r := d.Add("certificate", c, d.Needs...)
	r.Words.Explain = c.ExplainAs("peers.")
	d.Reads(r.Key(), c.Path, c.Authorities)
}

func (e *ensemble) seal(in *providers.Instance, me member) daemon.Seal {
	return daemon.Seal{Path: Seal.Path, Key: e.key, Title: e.addr, Hosts: e.clients.Lanes,
		Ports: []int{e.clientPort}, Known: daemon.DeclaredAddresses(in.World), Finish: e.closeRoot(me)}
}

// reopens refuses a zoo.cfg without the super user that the secret has made.
func (e *ensemble) reopens(f plan.Facts) string {
	if e.key != nil || e.extra[superDigest] != "" || !strings.HasPrefix(e.keysOn(f)[superDigest], superUser+":") {
		return ""
	}
	return "A secret has closed this ensemble. Its nodes keep their ACLs, so masters and frameworks would be locked " +
		"out. Keep secret in the clusterform block, and no open in this one. If the secret is lost, make a new one."
}

// clientsMove is the stage in which servers still listen on all addresses, because clients know them by another one.
func (e *ensemble) clientsMove(facts map[string]plan.Facts) bool {
	return slices.ContainsFunc(e.servers, func(s member) bool {
		return e.binds(s) != "" && s.public != s.address &&
			known(facts, net.JoinHostPort(s.public, strconv.Itoa(e.clientPort)))
	})
}

// probes ask each server for the ACL of the root, as a client without a login.
func (e *ensemble) probes() []daemon.Probe {
	// The records of zookeeper.jute: ConnectRequest, GetACLRequest and the end of the session, each after its length.
	frames := slices.Concat(frame(int32(0), int64(0), int32(4000), int64(0), int32(16), [16]byte{}),
		frame(int32(1), int32(6), int32(1), byte('/')), frame(int32(2), int32(-11)))
	everybody := frame(int32(zk.PermAll), int32(5), []byte("world"), int32(6), []byte("anyone"))[4:]
	return providers.Map(e.servers, func(s member) daemon.Probe {
		q := steps.TCP{Address: s.client, Send: string(frames)}
		return daemon.Probe{What: "create nodes at " + s.client, Query: q, Works: func(f plan.Facts) bool {
			answer, _ := q.In(f)
			return bytes.Contains(answer.Answer, everybody)
		}}
	})
}

func frame(fields ...any) []byte {
	var body []byte
	for _, field := range fields {
		body, _ = binary.Append(body, binary.BigEndian, field) // all have a fixed size
	}
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
}
