package zkgroup

import (
	"errors"
	"fmt"
	"strings"

	"github.com/go-zookeeper/zk"
)

// Get reads a node below the group's path; a missing one is empty.
func (g *Group) Get(sub string) ([]byte, error) {
	var data []byte
	err := g.insist(func() (err error) {
		data, _, err = g.conn.Get(g.url.Path + "/" + sub)
		return err
	})
	if errors.Is(err, zk.ErrNoNode) {
		return nil, nil
	}
	return data, err
}

// Children lists the names below a node; a missing one has none.
func (g *Group) Children(sub string) ([]string, error) {
	var names []string
	err := g.insist(func() (err error) {
		names, _, err = g.conn.Children(g.url.Path + "/" + sub)
		return err
	})
	if errors.Is(err, zk.ErrNoNode) {
		return nil, nil
	}
	return names, err
}

// Put writes a node that stays, with those above it; without data it is removed.
func (g *Group) Put(sub string, data []byte) error {
	node := g.url.Path + "/" + sub
	err := g.insist(func() error {
		if len(data) == 0 {
			if err := g.conn.Delete(node, -1); !errors.Is(err, zk.ErrNoNode) {
				return err
			}
			return nil
		}
		_, err := g.conn.Set(node, data, -1)
		if !errors.Is(err, zk.ErrNoNode) {
			return err
		}
		if err := g.mkdirs(node[:strings.LastIndexByte(node, '/')]); err != nil {
			return err
		}
		if _, err = g.conn.Create(node, data, 0, g.acl()); errors.Is(err, zk.ErrNodeExists) {
			return nil // the answer to an earlier try was lost
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("writing %s in ZooKeeper: %w", node, err)
	}
	return nil
}

// insist repeats a request until it gets an answer.
func (g *Group) insist(f func() error) error {
	if err := g.wait(); err != nil {
		return err
	}
	for {
		if err := f(); !again(err) || !g.pause() {
			return err
		}
	}
}
