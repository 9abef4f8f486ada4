package scheduler

import (
	"net/http"

	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
)

// Transport makes connections with dial, for example through an SSH connection to
// a host of the cluster, and speaks TLS on them as secured says.
func Transport(dial steps.Dial, secured steps.TLS) (*http.Transport, error) {
	t, err := api.Transport(secured, dial)
	if err != nil {
		return nil, err
	}
	t.DisableCompression = true
	return t, nil
}
