package backup

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// This file compares what only the services of Swarm record. then is from the backup, and now is the present service.
// Either may be the zero value.

// unreplaced counts the tasks in the backup that the restored scheduler finds ended, and doesn't start again. Backups
// of earlier releases lack the restart condition, but an unchanged service still has it.
func unreplaced(then, now census.Workload) int {
	if then.Kind == census.App && (then.NeverRestarts || now.NeverRestarts && now.Version == then.Version) {
		return missingTasks(then, now)
	}
	return 0
}

var serviceStaysDown = plan.Rule{Kind: plan.Stops, Needs: plan.AllowInUse,
	When: "A replicated service of Swarm with the restart condition `none` loses its tasks on the manager, or those " +
		"that are newer than the backup.",
	Unless: "None if no fewer tasks serve afterwards.",
	Unchecked: "a swarm without a quorum, and services without restart attempts left; only the wait after the " +
		"restore notices these"}

// staysDown is the effect on a service with unreplaced tasks. It needs consent if more tasks serve now.
func staysDown(then, now census.Workload) plan.Effect {
	lost := unreplaced(then, now)
	e := serviceStaysDown.On(then.Name,
		"its restart condition in the backup is none, so Swarm doesn't replace "+plan.CountTasks(lost),
		"After the restore, run docker service update --force "+then.Name+" on a manager.")
	if now.Serving() <= len(then.Tasks)-lost {
		e = e.Waived()
	}
	return e
}

var (
	portComesBack = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
		When:   "A service of Swarm gets back a published port, or the network `host`.",
		Unless: "None if the service itself comes back or has 0 instances now, or if its swarm doesn't answer."}
	newerPortCloses = plan.Rule{Kind: plan.Closes,
		When: "A service of Swarm loses a port or a rule of Traefik that is newer than the backup."}
	portsAreUnknown = plan.Rule{Kind: plan.Exposes,
		When: "A service of Swarm has changed since a backup that doesn't list its ports and labels."}
)

// republished names the ports and the routes of Traefik that a restore opens, closes or exposes. Only a service that
// exists now can lose a protection, so one that comes back needs no consent.
func republished(then, now census.Workload, v view) (effects []plan.Effect) {
	if then.Name != "" && then.Published == nil {
		if then.Version == now.Version {
			return nil
		}
		return []plan.Effect{portsAreUnknown.On("the ports and routes of "+then.Name,
			"possibly, because the backup doesn't list those that it gets back", "")}
	}
	for _, port := range beyond(now.Published, then.Published) {
		effects = append(effects, newerPortCloses.On(port+" of "+now.Name, "", ""))
	}
	lostRouters := beyond(now.Traefik.Limits[census.Routers], then.Traefik.Limits[census.Routers])
	if len(lostRouters) > 0 || now.Traefik.Routed && !then.Traefik.Routed {
		effects = append(effects, newerPortCloses.On("the newer Traefik routes of "+now.Name, "", ""))
	}
	opening := "the backup publishes it"
	if v.err != nil {
		opening += ", and the present ports are unknown"
	}
	for _, port := range beyond(then.Published, now.Published) {
		effects = append(effects, portComesBack.On(port+" of "+then.Name, opening, blockPort))
	}
	effects = append(effects, redirected(then, now)...)
	if suspended(now) && then.Wanted > 0 {
		for _, port := range then.Published {
			if slices.Contains(now.Published, port) {
				effects = append(effects, portComesBack.On(port+" of "+then.Name, "", "").Waived())
			}
		}
	}
	effects = append(effects, widened(then, now, v)...)
	if now.Name == "" {
		return providers.Map(effects, plan.Effect.Waived)
	}
	return effects
}

const blockPort = "If a port must stay closed, block it until you have removed it again."

var portIsRedirected = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "A service of Swarm gets another container port back behind a fixed port."}

// redirected names the ports of a container that a published port leads to again.
func redirected(then, now census.Workload) (effects []plan.Effect) {
	for _, port := range then.Published {
		if before, after := now.Forwards[port], then.Forwards[port]; before != 0 && after != 0 && before != after {
			effects = append(effects, portIsRedirected.On(
				fmt.Sprintf("container port %d of %s through %s", after, then.Name, port),
				fmt.Sprintf("that port now leads to container port %d", before), blockPort))
		}
	}
	return effects
}

// beyond returns the items of a list that another lacks.
func beyond(list, other []string) []string {
	return providers.Filter(list, func(item string) bool { return !slices.Contains(other, item) })
}
