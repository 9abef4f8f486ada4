package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// A cluster that the configuration installs has its kubeconfig on the hosts of Access.Via. Until one of them has it,
// the lane is empty: it has no objects, no ledger and no lock, and the locks of those hosts protect it.

// OnHosts has the paths of two files on a control plane. The kubeconfig works once Complete exists.
type OnHosts struct{ Kubeconfig, Complete string }

var errAbsent = errors.New("the cluster doesn't exist yet")

func (l *lane) absent() bool { return l.login.Load() == nil }

// find logs in if the cluster exists by now, and takes the lock that had to wait for it.
func (l *lane) find(ctx context.Context) error {
	l.finding.Lock()
	defer l.finding.Unlock()
	if !l.absent() {
		return nil
	}
	text, err := l.kubeconfigOnHosts(ctx)
	if text == nil {
		return err
	}
	if err := l.logIn(clientcmd.Load(text)); err != nil || l.holder == nil {
		return err
	}
	if err = l.lock(ctx, *l.holder); err != nil {
		l.login.Store(nil) // the next batch tries again
	}
	return err
}

// destroyed reports whether the cluster no longer exists, and empties the lane if so.
func (l *lane) destroyed(ctx context.Context) bool {
	if l.access.OnHosts == nil {
		return false
	}
	if text, err := l.kubeconfigOnHosts(ctx); text == nil && err == nil {
		l.login.Store(nil)
	}
	return l.absent()
}

// kubeconfigOnHosts returns neither a text nor an error only if all hosts have answered that they have none.
func (l *lane) kubeconfigOnHosts(ctx context.Context) (text []byte, first error) {
	file := steps.File{Path: l.access.OnHosts.Kubeconfig, Content: 1 << 20}
	complete := steps.File{Path: l.access.OnHosts.Complete}
	for _, name := range l.access.Via {
		var got plan.Reading
		host, done, err := l.all.Aside(ctx, name)
		if err == nil {
			got, err = host.Read(ctx, []plan.Query{file, complete})
			done()
		}
		have, _ := file.In(got.Facts)
		switch mark, _ := complete.In(got.Facts); {
		case err != nil:
			first = cmp.Or(first, fmt.Errorf("the control plane %s doesn't answer (%v)", name, err))
		case mark.Kind == steps.Absent && mark.Error == "":
		case len(have.Content) == 0:
			first = cmp.Or(first, fmt.Errorf("%s on %s is missing or unreadable", file.Path, name))
		default:
			return have.Content, nil
		}
	}
	return nil, first
}
