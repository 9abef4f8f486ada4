package marathon

import (
	_ "embed"
	"sync"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/providers/kit/framework"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

//go:embed flags.json
var raw []byte

var table = sync.OnceValue(func() *release.Table { return release.ReadFlags(raw) })

var software = &framework.Software{
	Name: "marathon", Title: "Marathon", Keeps: "apps", HasLogin: true,
	Oldest: minimum.Marathon.Version(),
	Newest: "1.10.26", Port: 8080, TLSPort: 8443,
	Table: table, Component: "marathon",
	Block:     &Block{},
	NoHTTP:    [2]string{"disable_http"},
	Directory: "/etc/marathon/conf", DirectoryUntil: version.Must(version.NewVersion("1.5.0")),
	Leader: "/v2/leader", Info: "/v2/info",
}
