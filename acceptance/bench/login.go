package main

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/clusterform/clusterform/steps/ssh/dial"
)

// logins logs in to all hosts at once and runs "true" there, from this process. That is "ssh
// HOST true" without starting ssh for each host, and the least that any plan over SSH costs the
// hosts.
func (b *bench) logins(ctx context.Context) error {
	d := dial.New(dial.Options{})
	defer d.Close()
	all, ctx := errgroup.WithContext(ctx)
	for _, h := range b.s.Hosts {
		to := dial.Spec{Name: h.Name, Address: h.Address.String(), User: "root", Identities: []string{b.s.IdentityFile},
			KnownHosts: []string{b.s.KnownHosts}, HostKeyCheck: "yes", ConfigFile: "none"}
		all.Go(func() error {
			c, err := d.Dial(ctx, to)
			if err != nil {
				return err
			}
			defer c.Close()
			session, err := c.NewSession()
			if err != nil {
				return err
			}
			return session.Run("true")
		})
	}
	return all.Wait()
}
