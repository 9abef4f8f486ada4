package services

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/swarm"
	"github.com/clusterform/clusterform/steps"
)

// Swarm keeps one earlier spec, loses it with every scaling, and doesn't know whether it worked. So a
// spec is stored in a config before it is replaced or removed, and its successor names the last healthy
// version in a label. The record and the change are one request, and no crash can separate them.

// Labels of services, and of the configs that store their versions.
const (
	healthyLabel  = "clusterform.healthy"  // where a failed change goes back to
	previousLabel = "clusterform.previous" // where app rollback goes
	deployedLabel = "clusterform.deployed" // the last version that clusterform sent
	versionLabel  = swarm.VersionLabel
)

// keptVersions is how many versions of an app stay stored.
const keptVersions = 5

// digest is keyed with the id of the service, because a weak password in a variable could be guessed
// from a plain one. Whoever knows the id can read the variables anyway.
func (v view) digest() string {
	h := hmac.New(sha256.New, []byte(v.ID))
	h.Write([]byte(codec.JSON(normal(v.Spec))))
	return fmt.Sprintf("%.8x", h.Sum(nil))
}

func (v view) version() string {
	return app.Version{Digest: v.digest(), Instances: int(amount(v.Spec, replicas))}.String()
}

func (v view) label(name string) string { s, _ := member(v.Spec, "Labels")[name].(string); return s }

// configName is the name of the config that stores a version or a digest.
func configName(version string) string { return "clusterform-" + app.ParseVersion(version).Digest }

// lastHealthy returns the version that a change of the service goes back to, "" for none. A service that
// lacks some or all tasks is still known to work, unless the last run that changed it was interrupted: an outage
// must not bring back an older version.
func (v view) lastHealthy(interrupted bool) string {
	switch good := v.good(); {
	case v.serving() > good || v.updating() || interrupted && v.paused():
	case good >= v.wanted() || !interrupted && !v.paused():
		return v.version()
	}
	// healthyLabel is from before the last deployment. Changes by others and Swarm's own rollback keep it, although that
	// deployment has succeeded.
	if !interrupted || v.rolledBack() {
		return v.label(deployedLabel)
	}
	return v.label(healthyLabel)
}

// stored is a config with a version.
type stored struct {
	ID        string
	CreatedAt time.Time
	Spec      struct {
		Name string
		Data []byte
	}
}

func (a App) versions() steps.Ask { return a.filtered("/configs", "label", versionLabel+"="+a.name) }

// keeping returns the next request that stores the present version, or deletes the oldest one beyond
// keep; nil if none is left to send.
func (a App) keeping(f plan.Facts, v view, keep int) (*steps.Ask, error) {
	all, err := swarm.Read[[]stored](f, a.versions())
	if err != nil {
		return nil, err
	}
	name := configName(v.digest())
	if !slices.ContainsFunc(all, func(c stored) bool { return c.Spec.Name == name }) {
		return new(swarm.Post(a.swarm.API(), "/configs/create", object{"Name": name, "Data": []byte(codec.JSON(v.Spec)),
			"Labels": object{versionLabel: a.name}})), nil
	}
	slices.SortFunc(all, func(x, y stored) int { return y.CreatedAt.Compare(x.CreatedAt) })
	needed := []string{name, configName(v.label(healthyLabel)), configName(v.label(deployedLabel))}
	for _, c := range all[min(keep, len(all)):] {
		if !slices.Contains(needed, c.Spec.Name) {
			return new(swarm.Delete(a.swarm.API(), "/configs/"+c.ID)), nil
		}
	}
	return nil, nil
}

// Versions implements app.App. The present one is stored only when another replaces it.
func (a App) Versions(ask app.Ask, _ int) (list []app.StoredVersion, _ error) {
	f, err := ask(a.versions())
	if err != nil {
		return nil, err
	}
	all, err := swarm.Read[[]stored](f, a.versions())
	slices.SortFunc(all, func(x, y stored) int { return y.CreatedAt.Compare(x.CreatedAt) })
	for _, c := range all {
		list = append(list, app.StoredVersion{Name: strings.TrimPrefix(c.Spec.Name, configName(""))})
	}
	return list, err
}

// Revision implements app.App.
func (a App) Revision(ask app.Ask, version string) (app.App, error) {
	// The version may have secrets and configs that the declaration no longer has.
	lists := []plan.Query{a.versions(), a.swarm.List(swarm.Secret), a.swarm.List(swarm.Config)}
	f, err := ask(append(a.queries(a.alone()), lists...)...)
	if err != nil {
		return nil, err
	}
	v, err1 := a.view(f, a.alone())
	all, err2 := swarm.Read[[]stored](f, a.versions())
	previous := version == app.Previous
	if previous {
		version = v.label(previousLabel)
	}
	switch err := cmp.Or(err1, err2); {
	case err != nil:
		return nil, err
	case previous && v.ID == "":
		return nil, errNotDeployed
	case version == "":
		return nil, errors.New("there is no earlier version of it that was healthy")
	}
	var spec object
	for _, c := range all {
		if c.Spec.Name == configName(version) {
			_ = json.Unmarshal(c.Spec.Data, &spec) // it then counts as missing
		}
	}
	wanted := app.ParseVersion(version)
	if v.ID != "" && v.digest() == wanted.Digest {
		spec = v.Spec
	}
	if spec == nil {
		return nil, fmt.Errorf("the version %s of %s is no longer stored in the swarm", version, a.name)
	}
	if previous || wanted.Instances < 0 || get(spec, global) != nil {
		set(spec, replicas, nil)
	} else {
		set(spec, replicas, wanted.Instances)
	}
	made(spec, "Labels")[swarm.OwnerLabel] = a.swarm.Owner
	a.text, a.restores, a.acceptsGaps = secret.New(codec.JSON(spec)), version, true
	return a, nil
}
