package relay

import (
	"context"
	"encoding/json"
	"time"

	"github.com/clusterform/clusterform/providers/proxy/feed"
)

// Kind names the source among those of the follower.
const Kind = "swarm"

// The paths of a relay.
const (
	appsPath   = "/v1/apps"
	eventsPath = "/v1/events"
)

type source struct{ client *feed.Client }

// New returns the source that reads the relays of a swarm's managers.
func New(a feed.Access) (feed.Source, error) {
	client, err := feed.NewClient(a)
	return source{client}, err
}

func (s source) Read(ctx context.Context) (apps []feed.App, err error) {
	body, err := s.client.Get(ctx, appsPath, "application/json")
	if err != nil {
		return nil, err
	}
	defer body.Close()
	err = json.NewDecoder(body).Decode(&apps)
	return apps, err
}

func (s source) Watch(ctx context.Context, changed func()) error {
	return s.client.Watch(ctx, eventsPath, "text/plain", patience+time.Second, changed)
}
