package images

import (
	"net/url"
	"strings"

	"github.com/moby/buildkit/client/llb"
)

// Proxies are the proxies of all steps, by the names of their variables. They are part
// of neither the image nor the keys of the cache.
type Proxies map[string]string

// option leaves out the variables that a step sets itself.
func (p Proxies) option(sets func(name string) bool) []llb.RunOption {
	of := func(name string) string {
		if sets(name) || sets(strings.ToLower(name)) {
			return ""
		}
		return p[name]
	}
	env := llb.ProxyEnv{HTTPProxy: of("HTTP_PROXY"), HTTPSProxy: of("HTTPS_PROXY"), FTPProxy: of("FTP_PROXY"),
		AllProxy: of("ALL_PROXY"), NoProxy: of("NO_PROXY")}
	if env == (llb.ProxyEnv{}) {
		return nil
	}
	return []llb.RunOption{llb.WithProxy(env)}
}

// Password returns the password in a URL, "" for none. Proxies are also written without a scheme.
func Password(address string) string {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	password, _ := u.User.Password()
	return password
}
