package workloads

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/app"
)

// serviceLinks match the variables that the kubelet sets for the Services of a namespace. Source:
// pkg/kubelet/envvars/envvars.go.
var serviceLinks = lazy.Compile(`^KUBERNETES_|_SERVICE_(HOST|PORT)|_PORT_\d+_(TCP|UDP)`)

// Starts implements app.Starter.
func (w workload) Starts(container string) app.Start {
	pod := templateOf(w.definition().Objects[0])
	all := pod.Items("spec.containers")
	c := all[max(0, slices.IndexFunc(all, func(c object) bool { return c["name"] == container }))]
	env := map[string]string{}
	for _, v := range c.Items("env") {
		value := expanded(v.Text("value"), env)
		if v.Text("valueFrom.fieldRef.fieldPath") == "status.podIP" {
			value = app.TaskAddress
		}
		env[v.Text("name")] = value
	}
	s := app.Start{Env: env, PortImplied: slices.Contains(w.implied, "PORT")}
	s.Sets = func(name string) bool {
		_, declared := env[name]
		return declared || c["envFrom"] != nil || serviceLinks.MatchString(name)
	}
	s.Entrypoint = expanded(strings.Join(app.Words(c["command"]), " "), env)
	for _, arg := range app.Words(c["args"]) {
		s.Args = append(s.Args, expanded(arg, env))
	}
	s.InShell = strings.HasPrefix(s.Entrypoint, "/bin/sh")
	readiness, _ := c.Get("readinessProbe.exec.command").([]any)
	s.ChecksInShell = len(readiness) > 0 && readiness[0] == "/bin/sh"
	s.Hostname, s.SearchDomains = pod.Text("spec.hostname"), app.Words(pod.Get("spec.dnsConfig.searches"))
	s.HostNetwork = pod.Get("spec.hostNetwork") == true
	s.ReadOnly = c.Get("securityContext.readOnlyRootFilesystem") == true
	for _, m := range c.Items("volumeMounts") {
		if m["readOnly"] != true {
			s.Writable = append(s.Writable, m.Text("mountPath"))
		}
	}
	return s
}

var kubeletReference = lazy.Compile(`\$\$|\$\(\w+\)`)

// expanded replaces $(NAME) and $$ as the kubelet does.
func expanded(text string, env map[string]string) string {
	return kubeletReference.ReplaceAllStringFunc(text, func(use string) string {
		if value, set := env[strings.Trim(use, "$()")]; set {
			return value
		}
		return strings.Replace(use, "$$", "$", 1)
	})
}
