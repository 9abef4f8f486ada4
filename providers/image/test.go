package image

import (
	"cmp"
	"net/url"
	"path"
	"strconv"
	"time"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

type testBlock struct {
	Range    diag.Range                           `cf:",range"`
	Command  providers.Attr[Command]              `cf:"command" doc:"command to run instead of the app, after the templates are rendered: a list, or a command line for the image's /bin/sh, which stops at the first error"`
	Args     providers.Attr[providers.StringList] `cf:"args" doc:"arguments of the entrypoint, instead of the image's command"`
	Env      providers.Attr[map[string]string]    `cf:"env" doc:"environment variables, in addition to those of the image"`
	Port     providers.Attr[int]                  `cf:"port" doc:"TCP port that must accept a connection; without port and url, the command must exit with status 0"`
	URL      providers.Attr[string]               `cf:"url" reaches:"nothing" doc:"URL that must respond with a status from 200 to 399, such as http://localhost:8080/health; the request goes to the container, regardless of the host name"`
	Contains providers.Attr[string]               `cf:"contains" doc:"text that must be in the response from url, or else in the output of the command"`
	User     providers.Attr[string]               `cf:"user" doc:"user or user:group; default: that of the image"`
	ReadOnly providers.Attr[bool]                 `cf:"read_only" doc:"make the root file system read-only"`
	Tmpfs    providers.Attr[providers.StringList] `cf:"tmpfs" doc:"directories in memory, which stay writable with read_only"`
	Timeout  providers.Attr[providers.Duration]   `cf:"timeout" doc:"time for the command to respond or exit; default: 1m"`
}

func (x *expander) tests() {
	for _, b := range x.b.Tests {
		t := images.Test{At: b.Range, Env: b.Env.V, User: b.User.V, Port: b.Port.V, URL: b.URL.V,
			Contains: b.Contains.V, ReadOnly: b.ReadOnly.V, Tmpfs: b.Tmpfs.V,
			Timeout: cmp.Or(b.Timeout.V.Duration, time.Minute)}
		if line := b.Command.V.Line; line != "" {
			t.Command = []string{"/bin/sh", "-ec", line}
		} else if b.Command.Set {
			t.Command = b.Command.V.exec()
		}
		if b.Args.Set {
			t.Args = append([]string{}, b.Args.V...)
		}
		if b.URL.Set {
			t.Port = x.portOf(b.URL)
		}
		x.checkTest(b, t)
		x.r.Tests = append(x.r.Tests, t)
	}
}

func (x *expander) checkTest(b testBlock, t images.Test) {
	switch {
	case b.Command.Set && b.Args.Set:
		x.errorf(b.Args.At, "Command and args", "command and args are mutually exclusive. Add the arguments to command.")
	case b.Command.Set && len(t.Command) == 0:
		x.errorf(b.Command.At, "Empty command", "Name a program, or remove command to start the app.")
	case b.Port.Set && b.URL.Set:
		x.errorf(b.Port.At, "Port and URL", "port and url are mutually exclusive. Write the port in url.")
	case b.Port.Set && !validPort(t.Port):
		x.errorf(b.Port.At, "Not a port", "%d isn't a port. Write a number from 1 to 65535.", t.Port)
	case b.Port.Set && b.Contains.Set:
		x.errorf(b.Contains.At, "Nothing to compare", "A test of a port reads no answer. Set url instead of port.")
	}
	for _, dir := range t.Tmpfs {
		if !path.IsAbs(dir) || path.Clean(dir) == "/" {
			x.errorf(b.Tmpfs.At, "Invalid directory", "tmpfs takes absolute paths below /, not %q.", dir)
		}
	}
}

func (x *expander) portOf(a providers.Attr[string]) int {
	if u, err := url.Parse(a.V); err == nil && u.Scheme == "http" && u.Hostname() != "" && u.User == nil {
		if port, err := strconv.Atoi(cmp.Or(u.Port(), "80")); err == nil && validPort(port) {
			return port
		}
	}
	x.errorf(a.At, "Invalid URL", "Expected a URL such as http://localhost:8080/health, without a login. "+
		"To test a server with TLS, set port instead.")
	return 0
}

func validPort(n int) bool { return n >= 1 && n <= 65535 }
