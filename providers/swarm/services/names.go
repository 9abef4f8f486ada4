package services

import (
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/app"
)

var _ app.NameUser = App{}

// UsingNames implements app.NameUser. Docker has no setting for single zones, so the servers get all questions that
// aren't about the swarm's own names.
func (a App) UsingNames(servers []string, _ bool) app.App {
	const field = container + "DNSConfig.Nameservers"
	if spec := a.spec(); !a.native && get(spec, field) == nil {
		set(spec, field, servers)
		a.text = secret.New(codec.JSON(spec))
	}
	return a
}
