package marathon

import (
	"net"
	"slices"
	"strconv"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

// pod is an element of /v2/pods/::status (podStatus.raml).
type pod struct {
	ID   string
	Spec struct {
		Labels     map[string]string
		Scaling    struct{ Instances int }
		Containers []struct {
			Endpoints []struct {
				Name          string
				ContainerPort int
			}
		}
	}
	Instances []struct {
		// Status is STABLE if all containers run and pass their health checks.
		Status, AgentHostname string
		Networks              []struct{ Addresses []string }
		Containers            []struct {
			Status    string
			Endpoints []struct {
				Name              string
				AllocatedHostPort int
			}
		}
	}
}

func (p pod) app() feed.App {
	out := feed.App{Name: p.ID, Labels: p.Spec.Labels, Wanted: p.Spec.Scaling.Instances}
	var inContainer []int
	for _, c := range p.Spec.Containers {
		for _, e := range c.Endpoints {
			out.Ports, inContainer = append(out.Ports, feed.Port{Name: e.Name}), append(inContainer, e.ContainerPort)
		}
	}
	for _, i := range p.Instances {
		task := feed.Task{Host: i.AgentHostname, Ready: i.Status == "STABLE"}
		for _, c := range i.Containers {
			for _, e := range c.Endpoints {
				at := slices.Index(out.Ports, feed.Port{Name: e.Name})
				host, port := i.AgentHostname, e.AllocatedHostPort
				if at >= 0 && port == 0 && len(i.Networks) > 0 && len(i.Networks[0].Addresses) > 0 {
					host, port = i.Networks[0].Addresses[0], inContainer[at]
				}
				if at >= 0 && port > 0 {
					task.Host = host
					out.Endpoints = append(out.Endpoints, feed.Endpoint{Port: at,
						Address: net.JoinHostPort(host, strconv.Itoa(port)),
						Ready:   i.Status == "STABLE" && c.Status == "TASK_RUNNING"})
				}
			}
		}
		if task.Ready || i.Status == "DEGRADED" {
			out.Tasks = append(out.Tasks, task)
		}
	}
	return out
}
