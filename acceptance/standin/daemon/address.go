package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// Address is where a daemon listens and how it is known to others.
type Address struct {
	Listener net.Listener
	IP       string // announced
	Port     int    // announced
	Hostname string
}

// Flags are those of a daemon.
type Flags interface {
	String(name string) string
	Bool(name string) bool
	Int(name string) int
}

// Listen binds as libprocess does and finds the announced names. It ends the
// process where the daemons do.
func Listen(log *Log, f Flags) Address {
	ip := f.String("ip")
	if cmd := f.String("ip_discovery_command"); cmd != "" {
		out, err := exec.Command("/bin/sh", "-c", cmd).Output()
		if err != nil {
			log.Exit("main.cpp:199", "Failed to execute command '%s': %s", cmd, err)
		}
		ip = strings.TrimSpace(string(out))
	}
	bind := ip
	if bind == "" {
		bind = "0.0.0.0"
	}
	l, err := net.Listen("tcp4", net.JoinHostPort(bind, f.String("port")))
	if err != nil {
		log.Abort("process.cpp:1124", "Failed to initialize: Failed to bind on %s:%s: %s", bind, f.String("port"),
			Reason(err))
	}
	a := Address{Listener: l, IP: ip, Port: f.Int("port")}
	if a.IP == "" || a.IP == "0.0.0.0" {
		a.IP = ownIP(log)
	}
	a.Hostname = f.String("hostname")
	if v := f.String("advertise_ip"); v != "" {
		a.IP = v
	}
	if v := f.String("advertise_port"); v != "" {
		_, _ = fmt.Sscanf(v, "%d", &a.Port)
	}
	if a.Hostname == "" {
		a.Hostname = a.IP
		if f.Bool("hostname_lookup") {
			a.Hostname = reverse(a.IP)
		}
	}
	return a
}

// Reason is the operating system's own text for an error, as strerror gives it.
func Reason(err error) string {
	if no, ok := errors.AsType[syscall.Errno](err); ok {
		t := no.Error()
		return strings.ToUpper(t[:1]) + t[1:]
	}
	return err.Error()
}

func ownIP(log *Log) string {
	name, _ := os.Hostname()
	addrs, err := net.LookupIP(name)
	if err == nil {
		for _, a := range addrs {
			if v4 := a.To4(); v4 != nil {
				return v4.String()
			}
		}
	}
	log.Abort("process.cpp:1124", "Failed to initialize: Failed to obtain the IP address for '%s'; the DNS service may not be able to resolve it: %v", name, err)
	return ""
}

// reverse is the host name of an address, the address itself when there is none.
func reverse(ip string) string {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	names, err := net.DefaultResolver.LookupAddr(ctx, ip)
	if err != nil || len(names) == 0 {
		return ip
	}
	return strings.TrimSuffix(names[0], ".")
}
