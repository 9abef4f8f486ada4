package solve

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/containerd/containerd/v2/core/content"
	contentlocal "github.com/containerd/containerd/v2/plugins/content/local"
	"github.com/moby/buildkit/client"
	gateway "github.com/moby/buildkit/frontend/gateway/client"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
)

// environment names the variables that options of caches come from where the recipe does not
// give them. The first that is set counts. GitHub's runners and Amazon's tools set them.
var environment = map[string]map[string][]string{
	"s3": {"bucket": {"AWS_BUCKET"}, "region": {"AWS_REGION", "AWS_DEFAULT_REGION"},
		"access_key_id": {"AWS_ACCESS_KEY_ID"}, "secret_access_key": {"AWS_SECRET_ACCESS_KEY"}, "session_token": {"AWS_SESSION_TOKEN"}},
	"azblob": {"account_url": {"BUILDKIT_AZURE_STORAGE_ACCOUNT_URL"}},
	"gha":    {"url": {"ACTIONS_CACHE_URL", "ACTIONS_RESULTS_URL"}, "url_v2": {"ACTIONS_RESULTS_URL"}, "token": {"ACTIONS_RUNTIME_TOKEN"}},
}

// secretOptions are what Cache.Key is to the builder.
var secretOptions = map[string]string{"s3": "secret_access_key", "azblob": "secret_access_key", "gha": "token"}

// options are those of a cache, as the builder names them.
func (l *Solver) options(c images.Cache) map[string]string {
	out := map[string]string{}
	for name, variables := range environment[c.Kind] {
		for _, v := range variables {
			if value := l.Env(v); value != "" && out[name] == "" {
				out[name] = value
			}
		}
	}
	if own := c.Options["access_key_id"]; own != "" {
		delete(out, "session_token") // it belongs to the key of the environment
	}
	if v2, err := strconv.ParseBool(l.Env("ACTIONS_CACHE_SERVICE_V2")); err != nil || !v2 {
		delete(out, "url_v2")
	}
	maps.Copy(out, c.Options)
	if name := secretOptions[c.Kind]; name != "" {
		if c.Key.Reveal() != "" {
			out[name] = c.Key.Reveal()
		}
		if l.Secrets != nil && out[name] != "" {
			l.Secrets.Add(secret.New(out[name]))
		}
	}
	return out
}

// cacheOptions has a cache read, unless everything is built from nothing, and
// written where it is declared so.
func (l *Solver) cacheOptions(opt *client.SolveOpt, p *images.Product, c images.Cache, noCache bool) {
	read := func(kind string, attrs map[string]string) {
		if !noCache {
			opt.CacheImports = append(opt.CacheImports, client.CacheOptionsEntry{Type: kind, Attrs: attrs})
		}
	}
	in, out := l.options(c), l.options(c)
	switch c.Kind {
	case "inline":
		// An inline cache is part of the image, and is read from where that was pushed.
		for _, tag := range p.Tags {
			read("registry", map[string]string{"ref": tag})
		}
		if c.Write {
			opt.CacheExports = append(opt.CacheExports, client.CacheOptionsEntry{Type: "inline"})
		}
		return
	case "registry":
		in["ref"], out["ref"] = c.Ref, c.Ref
	case "local":
		in["src"], out["dest"] = c.Path, c.Path
	case "gha":
		if out["token"] == "" || out["url"] == "" && out["url_v2"] == "" {
			if l.Env("GITHUB_ACTIONS") == "true" {
				l.warn(diag.Warnf(p.Recipe.At, "Cache isn't used", "%s has a gha cache, but GitHub doesn't give "+
					"ACTIONS_RUNTIME_TOKEN and ACTIONS_RESULTS_URL to run steps. Add this step before the build:\n"+
					"    - uses: crazy-max/ghaction-github-runtime@v4", p.Recipe.Addr))
			}
			return
		}
		if out["scope"] == "" { // BuildKit has one default for all images
			in["scope"], out["scope"] = LocalName(p.Recipe.Addr), LocalName(p.Recipe.Addr)
		}
	}
	if _, err := os.Stat(filepath.Join(c.Path, "index.json")); c.Kind != "local" || err == nil {
		read(c.Kind, in)
	}
	if !c.Write {
		return
	}
	out["mode"] = "min"
	if c.Max {
		out["mode"] = "max"
	}
	if c.Kind != "local" && out["ignore-error"] == "" {
		out["ignore-error"] = "true" // see unwrittenCaches
	}
	if c.Kind == "registry" || c.Kind == "local" {
		out["oci-mediatypes"], out["image-manifest"] = "true", "true"
	}
	opt.CacheExports = append(opt.CacheExports, client.CacheOptionsEntry{Type: c.Kind, Attrs: out})
}

// unwrittenCaches warns of the caches that a successful build couldn't write. Builders only say that in
// their progress, in steps such as "exporting cache to registry".
func (t *trace) unwrittenCaches(r *images.Recipe) (ds diag.List) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, st := range t.steps {
		if strings.HasPrefix(st.name, "exporting ") && st.failure != "" {
			ds = append(ds, diag.Warnf(r.At, "Cache isn't written", "%s was built, but %s failed: %s.\n\n"+
				"The next build on another builder will take longer. Check the cache block.", r.Addr, st.name, st.failure)...)
		}
	}
	return ds.Sorted()
}

// cacheStores are the directories that caches are kept in, as the session names
// them.
func cacheStores(ps []*images.Product) (map[string]content.Store, error) {
	out := map[string]content.Store{}
	for _, p := range ps {
		for _, c := range p.Caches {
			if c.Kind != "local" {
				continue
			}
			if err := os.MkdirAll(c.Path, 0o755); err != nil {
				return nil, err
			}
			cs, err := contentlocal.NewStore(c.Path)
			if err != nil {
				return nil, err
			}
			out["local:"+c.Path] = cs
		}
	}
	return out, nil
}

// cacheImports are the caches to read from, as the client found them.
func cacheImports(gw gateway.Client) ([]gateway.CacheOptionsEntry, error) {
	text := gw.BuildOpts().Opts["cache-imports"]
	if text == "" {
		return nil, nil
	}
	var out []gateway.CacheOptionsEntry
	if err := json.Unmarshal([]byte(text), &out); err != nil {
		return nil, fmt.Errorf("the caches to read from are invalid: %w", err)
	}
	return out, nil
}
