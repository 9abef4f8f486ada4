package view

import (
	"fmt"
	"strings"
	"sync"
	"time"
)

// LabStep is one step of the making or removal of a lab.
type LabStep struct {
	Host, Stage, Detail string
	Elapsed             time.Duration
}

// LabState is a lab with its hosts.
type LabState struct {
	Name, Network, Dir, SSHConfig string
	Hosts                         []LabHost
}

// LabHost is a host of a lab. SSH says why its SSH server does not answer.
type LabHost struct {
	Name, Address string
	Running       bool
	SSH           error
}

// Lab shows the making and removal of a lab: a line per step, and on a terminal
// how long the current one has taken.
type Lab struct {
	out  *Stream
	mu   sync.Mutex
	last string
	stop func()
}

// NewLab starts the view; Close ends it.
func NewLab(out *Stream) *Lab {
	l, from := &Lab{out: out}, time.Now()
	l.stop = Every(tick, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.last != "" {
			l.out.Live([]string{"... " + l.last + " (" + seconds(time.Since(from)) + ")"})
		}
	})
	return l
}

// Event shows one step.
func (l *Lab) Event(e LabStep) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last = strings.TrimPrefix(e.Host+" "+e.Stage, " ")
	l.out.Println(fmt.Sprintf("%8s  %-8s %s", seconds(e.Elapsed), e.Stage, oneLine(strings.TrimSpace(e.Host+"  "+e.Detail))))
}

// Close ends the view.
func (l *Lab) Close() {
	l.stop()
	l.out.Live(nil)
}

// LabReady says how to reach the hosts of a lab.
func LabReady(s LabState) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\nLab %q is up:\n", s.Name)
	for _, h := range s.Hosts {
		fmt.Fprintf(&b, "  %-12s %s\n", h.Name, h.Address)
	}
	flag := ""
	if s.Name != "lab" {
		flag = " -name=" + s.Name
	}
	fmt.Fprintf(&b, "\nssh:            clusterform lab ssh%s %s\nssh settings:   %s\nremove:         clusterform lab down%s\n", flag, s.Hosts[0].Name, s.SSHConfig, flag)
	return b.String()
}

// LabStatus lists the hosts of a lab.
func LabStatus(s LabState) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Lab %q on %s, in %s\n", s.Name, s.Network, s.Dir)
	for _, h := range s.Hosts {
		state, ssh := "stopped", ""
		if h.Running {
			state, ssh = "running", "ssh answers"
			if h.SSH != nil {
				ssh = "no ssh: " + oneLine(h.SSH.Error())
			}
		}
		b.WriteString(strings.TrimRight(fmt.Sprintf("  %-12s %-15s %-8s %s", h.Name, h.Address, state, ssh), " ") + "\n")
	}
	return b.String()
}
