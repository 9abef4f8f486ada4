package marathon

import (
	"context"
	"encoding/json"
	"net"
	"net/url"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

// Leaders implements feed.Framework.
func (s *source) Leaders(ctx context.Context) (out feed.Leaders, err error) {
	var info struct {
		Leader string
		Config struct {
			Master string `json:"mesos_leader_ui_url"`
		} `json:"marathon_config"`
	}
	err = s.get(ctx, "/v2/info", func(d *json.Decoder) error { return d.Decode(&info) })
	out.Scheduler, _, _ = net.SplitHostPort(info.Leader)
	if master, err := url.Parse(info.Config.Master); err == nil {
		out.Master = master.Hostname()
	}
	return out, err
}
