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

// staysDown is the effect on a service with unreplaced tasks. It needs consent if more tasks serve now.
func staysDown(then, now census.Workload) plan.Effect {
	lost := unreplaced(then, now)
	e := plan.Effect{Kind: plan.Stops, Object: then.Name,
		Detail: "its restart condition in the backup is none, so Swarm doesn't replace " + plan.CountTasks(lost),
		Remedy: "After the restore, run docker service update --force " + then.Name + " on a manager."}
	if now.Serving() > len(then.Tasks)-lost {
		e.Needs = plan.AllowInUse
	}
	return e
}

// republished names the ports and the routes of Traefik that a restore opens, closes or exposes. Only a service that
// exists now can lose a protection, so one that comes back needs no consent.
func republished(then, now census.Workload, v view) (effects []plan.Effect) {
	if then.Name != "" && then.Published == nil {
		if then.Version == now.Version {
			return nil
		}
		return []plan.Effect{{Kind: plan.Exposes, Object: "the ports and routes of " + then.Name,
			Detail: "possibly, because the backup doesn't list those that it gets back"}}
	}
	for _, port := range beyond(now.Published, then.Published) {
		effects = append(effects, plan.Effect{Kind: plan.Closes, Object: port + " of " + now.Name})
	}
	lostRouters := beyond(now.Traefik.Limits[census.Routers], then.Traefik.Limits[census.Routers])
	if len(lostRouters) > 0 || now.Traefik.Routed && !then.Traefik.Routed {
		effects = append(effects, plan.Effect{Kind: plan.Closes, Object: "the newer Traefik routes of " + now.Name})
	}
	opening := "the backup publishes it"
	if v.err != nil {
		opening += ", and the present ports are unknown"
	}
	for _, port := range beyond(then.Published, now.Published) {
		effects = append(effects, plan.Effect{Kind: plan.Opens, Object: port + " of " + then.Name, Detail: opening,
			Needs: plan.AllowAccess, Remedy: blockPort})
	}
	effects = append(effects, redirected(then, now)...)
	if suspended(now) && then.Wanted > 0 {
		for _, port := range then.Published {
			if slices.Contains(now.Published, port) {
				effects = append(effects, plan.Effect{Kind: plan.Opens, Object: port + " of " + then.Name})
			}
		}
	}
	effects = append(effects, widened(then, now, v)...)
	if now.Name == "" {
		for i := range effects {
			effects[i].Needs = ""
		}
	}
	return effects
}

const blockPort = "If a port must stay closed, block it until you have removed it again."

// redirected names the ports of a container that a published port leads to again.
func redirected(then, now census.Workload) (effects []plan.Effect) {
	for _, port := range then.Published {
		if before, after := now.Forwards[port], then.Forwards[port]; before != 0 && after != 0 && before != after {
			effects = append(effects, plan.Effect{Kind: plan.Exposes, Needs: plan.AllowAccess, Remedy: blockPort,
				Object: fmt.Sprintf("container port %d of %s through %s", after, then.Name, port),
				Detail: fmt.Sprintf("that port now leads to container port %d", before)})
		}
	}
	return effects
}

// beyond returns the items of a list that another lacks.
func beyond(list, other []string) []string {
	return providers.Filter(list, func(item string) bool { return !slices.Contains(other, item) })
}
