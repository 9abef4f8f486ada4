// Package chronos has the block chronos, which names a Chronos that somebody else runs, so that its jobs can leave it.
//
// It implements app.JobPlatform, but never creates or changes a job: it compares jobs with their declarations (job.go),
// describes them for other platforms (features.go, schedule.go), and disables and deletes those that have moved.
// Source: the API and the classes of Chronos 2.5 and 3.0. It must not import hcl, cmd or steps/ssh.
package chronos

import (
	"fmt"
	"net/url"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/steps"
)

const blockName = "chronos"

// Provider returns the provider of the chronos block.
func Provider() providers.Provider {
	block := providers.Define(blockName, "An existing Chronos, whose jobs move to another platform", false, expand)
	return providers.Provider{Name: blockName, Blocks: []providers.Block{block.Recognised(servers)}}
}

// Kind is Chronos as a kind of platform.
func Kind() app.Kind {
	return app.Kind{
		Runs: app.Jobs, Block: blockName, Schema: &jobBlock{}, Doc: "a Chronos job definition",
		Recognise: jobs, Split: split, Describe: describe, Without: without,
		Of: func(handle any) app.Platform {
			if p, ok := handle.(*Platform); ok {
				return p
			}
			return nil
		},
		Left: func(_ string, c plan.Orphan) app.Workload {
			if c.Data[urlKey] == "" {
				return nil
			}
			return Job{Platform: at(c.Data[urlKey]), name: c.Data[jobKey], was: c.ID, abandoned: true}
		},
	}
}

type block struct {
	URL      providers.Attr[string]          `cf:"url,required" reaches:"existing" doc:"base URL of the Chronos API: http://HOST:4400/v1/scheduler, and before version 3 without /v1"`
	Via      providers.Attr[providers.Hosts] `cf:"via,required" doc:"hosts that can reach Chronos, tried in order"`
	Username providers.Attr[string]          `cf:"username" doc:"basic auth user, as in Chronos' http_credentials flag"`
	Password providers.Attr[secret.Text]     `cf:"password" doc:"password of that user"`
}

type jobBlock struct {
	JSON providers.Attr[string] `cf:"json,required" doc:"the job definition in Chronos' JSON format, such as file(\"job.json\")"`
}

// Platform is a Chronos.
type Platform struct {
	address string // of the block
	url     string
	api     steps.API
	root    string // the path in url
	hosts   []string
	claims  *sync.Map // of the declared jobs, by name
}

var _ app.JobPlatform = (*Platform)(nil)

// at returns the Chronos with a URL; it has no servers if that is invalid.
func at(address string) *Platform {
	p := &Platform{url: address, claims: new(sync.Map)}
	u, err := url.Parse(address)
	if err == nil && u.Host != "" && u.User == nil && strings.HasPrefix(u.Scheme, "http") {
		p.api.Servers, p.root = []steps.Server{{URL: u.Scheme + "://" + u.Host}}, strings.TrimSuffix(u.Path, "/")
	}
	return p
}

func (p *Platform) Reach() ([]string, string) { return p.hosts, p.address }

func expand(in *providers.Instance, b *block) (providers.Expansion, diag.List) {
	p := at(b.URL.V)
	switch {
	case p.api.Servers == nil || !strings.HasSuffix(p.root, "/scheduler"):
		return providers.Expansion{}, diag.Errorf(b.URL.At, "Invalid URL", "url must end with /scheduler and have no "+
			"login, such as \"http://10.0.0.11:4400/v1/scheduler\".")
	case len(b.Via.V) == 0:
		return providers.Expansion{}, diag.Errorf(b.Via.At, "No hosts", "Name at least one host that reaches Chronos.")
	case b.Username.Set != b.Password.Set:
		return providers.Expansion{}, diag.Errorf(in.Range, "Incomplete login", "Set both username and password.")
	case b.Username.Set:
		p.api.Authorization = steps.Basic(b.Username.V, b.Password.V)
	}
	p.address, p.hosts = string(in.Addr), b.Via.V
	return providers.Expansion{Handle: p, Orphan: p.orphan}, nil
}

// orphan returns the removal of a job of this Chronos; nil for other claims.
func (p *Platform) orphan(c plan.Orphan) plan.Spec {
	if c.Kind != app.Jobs || c.Data[urlKey] != p.url && !strings.HasPrefix(c.ID, p.address+":") {
		return nil
	}
	return app.Removal(Job{Platform: p, name: c.Data[jobKey], was: c.ID}, c)
}

// split implements app.Kind.Split, for the answer about all jobs.
func split(json string) (parts []app.Part, _ error) {
	file, _ := definition.Parse(json) // AcceptJob reports the error
	list, _ := file.([]any)
	for i, v := range list {
		o, _ := v.(definition.JSON)
		if text(o["name"]) == "" {
			return nil, fmt.Errorf("has no job with a name at [%d] of its list", i)
		}
		parts = append(parts, app.Part{Name: text(o["name"]), Def: o})
	}
	return parts, nil
}
