package zookeeper

import (
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"github.com/go-zookeeper/zk"
	"golang.org/x/sync/errgroup"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Only the super user can create nodes at the root. It makes a path for each declared client, and gives it to that
// client's login. Clients give their own nodes to the login with which they create them.

// Tenant is a declared client of a closed ensemble, with its path.
type Tenant struct {
	ensemble   *ensemble
	path, user string
	password   secret.Text
}

// Tenant returns the client that owns a path; nil if the ensemble is open.
func (h *Handle) Tenant(user, path string) *Tenant {
	if h == nil || !h.ensemble.admin.IsSet() {
		return nil
	}
	return &Tenant{h.ensemble, path, user, h.ensemble.key.Password("path " + path)}
}

// HasSuperUser reports whether the settings of all servers that were read have the declared super user.
func (t *Tenant) HasSuperUser(lanes map[string]plan.Facts) bool {
	e := t.ensemble
	return !slices.ContainsFunc(e.servers, func(s member) bool {
		other := e.keysOn(lanes[s.host])
		return len(other) > 0 && other[superDigest] != e.extra[superDigest]
	})
}

// Login returns its user and its password, as ZooKeeper takes them.
func (t *Tenant) Login() string { return t.user + ":" + t.password.Reveal() }

// URL returns the address of its path, with its login.
func (t *Tenant) URL() providers.Text {
	url := providers.PlainText("zk://" + t.Login() + "@" + t.ensemble.connect() + t.path)
	url.Sensitive = true
	return url
}

func (t *Tenant) acl() []zk.ACL { return zk.DigestACL(zk.PermAll, t.user, t.password.Reveal()) }

// OwnAll returns the operation that gives it all nodes below its path, and hides them from others. No client with
// another login may write there meanwhile.
func (t *Tenant) OwnAll() plan.Operation {
	return t.ensemble.asAdmin("close "+t.path+" in ZooKeeper", t.ensemble.clientAddresses(), func(c *zk.Conn) error {
		if err := makePath(c, t.path); err != nil {
			return err
		}
		var all errgroup.Group
		all.SetLimit(64)
		var walk func(node string) error
		walk = func(node string) error {
			children, _, err := c.Children(node)
			for _, child := range children {
				if below := node + "/" + child; !all.TryGo(func() error { return walk(below) }) {
					err = errors.Join(err, walk(below))
				}
			}
			return errors.Join(unlessGone(err), setACL(c, node, func([]zk.ACL) []zk.ACL { return t.acl() }))
		}
		return errors.Join(walk(t.path), all.Wait())
	})
}

// Own returns the operation that gives it its path and some nodes below, which everybody may read. With shared, their
// present owners keep their rights.
func (t *Tenant) Own(shared bool, below ...string) plan.Operation {
	own := append(readable(), t.acl()...)
	return t.ensemble.asAdmin("close "+t.path+" in ZooKeeper", t.ensemble.clientAddresses(), func(c *zk.Conn) error {
		err := makePath(c, t.path)
		for _, node := range append([]string{""}, below...) {
			err = errors.Join(err, setACL(c, path.Join(t.path, node), func(present []zk.ACL) []zk.ACL {
				if !shared {
					return own
				}
				return append(slices.DeleteFunc(present, func(a zk.ACL) bool { return slices.Contains(own, a) }), own...)
			}))
		}
		return err
	})
}

// closeRoot returns the operations that leave the root and ZooKeeper's own nodes to the super user.
func (e *ensemble) closeRoot(at member) []plan.Operation {
	if !e.admin.IsSet() {
		return nil
	}
	return []plan.Operation{e.asAdmin("close / in ZooKeeper", []string{at.client}, func(c *zk.Conn) (err error) {
		for _, node := range []string{"/zookeeper/quota", "/zookeeper", "/"} {
			err = errors.Join(err, setACL(c, node, func([]zk.ACL) []zk.ACL { return readable() }))
		}
		return err
	})}
}

func readable() []zk.ACL { return zk.WorldACL(zk.PermRead) }

func makePath(c *zk.Conn, node string) error {
	if exists, _, err := c.Exists(node); exists || err != nil {
		return err
	}
	if err := makePath(c, path.Dir(node)); err != nil {
		return err
	}
	if _, err := c.Create(node, []byte{}, 0, readable()); !errors.Is(err, zk.ErrNodeExists) {
		return err
	}
	return nil
}

// setACL changes the ACL of a node, if that exists.
func setACL(c *zk.Conn, node string, edit func(present []zk.ACL) []zk.ACL) error {
	present, _, err := c.GetACL(node)
	if next := edit(slices.Clone(present)); err == nil && !slices.Equal(present, next) {
		_, err = c.SetACL(node, next, -1)
	}
	return unlessGone(err)
}

func unlessGone(err error) error {
	if errors.Is(err, zk.ErrNoNode) {
		return nil
	}
	return err
}

// asAdmin repeats work on one server after the other until it succeeds: any of them may be down, or electing.
func (e *ensemble) asAdmin(what string, servers []string, work func(*zk.Conn) error) plan.Operation {
	op := steps.Tunnel{What: what, Timeout: 10 * time.Minute,
		Hint: "The servers must serve, with the declared secret, and the host's SSH server must forward connections."}
	op.Do = func(ctx context.Context, dial steps.Dial, say func(string)) (err error) {
		began := time.Now()
		for try := 0; ; try++ {
			server := servers[try%len(servers)]
			err = inSession(ctx, dial, server, func(c *zk.Conn) error {
				if err := c.AddAuth("digest", []byte(superUser+":"+e.admin.Reveal())); err != nil {
					return err
				}
				return work(c)
			})
			if err == nil || try >= len(servers) && (errors.Is(err, zk.ErrNoAuth) || time.Since(began) > e.start) {
				return err
			}
			say(server + ": " + err.Error())
			select {
			case <-ctx.Done():
				return err
			case <-time.After(500 * time.Millisecond):
			}
		}
	}
	return op
}
