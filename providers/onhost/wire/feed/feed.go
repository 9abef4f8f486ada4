// Package feed is what a platform gives the follower of a proxy: its apps with their endpoints, and
// a sign that they may have changed.
//
// Each platform implements Source in a package below onhost/program/internal, and has a row in
// onhost/program. These packages are compiled into the follower, so they import only
// the standard library and each other.
package feed

import (
	"context"
	"time"
)

// Source reads one platform. Read and Watch are called concurrently, each by one goroutine.
type Source interface {
	// Read returns all apps. It must fail if the platform may not know them all, for example
	// without a leader: the follower then keeps the last answer.
	Read(ctx context.Context) ([]App, error)
	// Watch calls changed as soon as it is connected, and whenever Read may have another answer.
	// It returns when the connection ends, and is then called again.
	Watch(ctx context.Context, changed func()) error
}

// Framework is a Source that runs on Mesos. Its apps have names in DNS without being declared.
type Framework interface {
	Leaders(ctx context.Context) (Leaders, error)
}

// Leaders are the hosts of the leading master and scheduler, "" if they are unknown.
type Leaders struct {
	Master    string `json:"master,omitempty"`
	Scheduler string `json:"scheduler,omitempty"`
}

// App is an app on a platform.
type App struct {
	Name   string            `json:"name"` // as app.Workload.Name returns it
	Labels map[string]string `json:"labels,omitempty"`
	// Created decides between apps whose labels ask for one address. It is zero if it is unknown.
	Created time.Time `json:"created,omitzero"`
	// Wanted is the number of tasks that the platform is set to run.
	Wanted    int        `json:"wanted"`
	Ports     []Port     `json:"ports,omitempty"` // in the order of their declaration
	Endpoints []Endpoint `json:"endpoints,omitempty"`
	// Tasks may be missing without Access.Tasks.
	Tasks []Task `json:"tasks,omitempty"`
}

// Task is a running task, with or without ports.
type Task struct {
	Host  string `json:"host"` // name or IP address at which its fixed ports answer
	Ready bool   `json:"ready,omitempty"`
}

// Port is a port of an app's definition.
type Port struct {
	Name string `json:"name,omitempty"`
	// Service is the port that the platform has reserved for it on proxies, 0 for none.
	Service int `json:"service,omitempty"`
	// HTTP says that Marathon itself checks it over HTTP. That makes it a port for HTTP in marathon-lb.
	HTTP bool `json:"http,omitempty"`
}

// Endpoint is a TCP port of a task.
type Endpoint struct {
	Port    int    `json:"port"`    // index in App.Ports
	Address string `json:"address"` // host:port, as proxies reach it; the host may be a name
	// Ready says that the task runs, passes its checks, and isn't about to stop. An endpoint that
	// isn't ready gets no new requests, and finishes those that it has.
	Ready bool `json:"ready,omitempty"`
	// Check is the path of the task's HTTP health check on this port, if it has one.
	Check string `json:"check,omitempty"`
	// CheckPort is another port of the same host, on which a label wants the proxy to run Check; 0 for none.
	CheckPort int `json:"check_port,omitempty"`
	// Published is the node port as IP:PORT, for callers that may not reach Address; "" if there is none.
	Published string `json:"published,omitempty"`
}
