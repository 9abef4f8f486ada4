package solve

import (
	"fmt"
	"strings"
	"testing"

	"github.com/moby/buildkit/client"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
)

func TestCacheOptions(t *testing.T) {
	github := map[string]string{"ACTIONS_RESULTS_URL": "http://results", "ACTIONS_CACHE_SERVICE_V2": "True", "ACTIONS_RUNTIME_TOKEN": "token"}
	amazon := map[string]string{"AWS_REGION": "here", "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key", "AWS_SESSION_TOKEN": "session"}
	for name, c := range map[string]struct {
		cache       images.Cache
		env         map[string]string
		read, write string
	}{
		"inline":       {images.Cache{Kind: "inline", Write: true}, nil, "registry map[ref:r/web:1] registry map[ref:r/web:2]", "inline map[]"},
		"inline, read": {images.Cache{Kind: "inline"}, nil, "registry map[ref:r/web:1] registry map[ref:r/web:2]", ""},
		"registry": {images.Cache{Kind: "registry", Ref: "r/cache:1", Write: true, Max: true}, nil, "registry map[ref:r/cache:1]",
			"registry map[ignore-error:true image-manifest:true mode:max oci-mediatypes:true ref:r/cache:1]"},
		"no directory yet": {images.Cache{Kind: "local", Path: t.TempDir(), Write: false}, nil, "", ""},
		"amazon": {images.Cache{Kind: "s3", Write: true, Options: map[string]string{"bucket": "b"}}, amazon,
			"s3 map[access_key_id:id bucket:b region:here secret_access_key:key session_token:session]",
			"s3 map[access_key_id:id bucket:b ignore-error:true mode:min region:here secret_access_key:key session_token:session]"},
		"amazon, own key": {images.Cache{Kind: "s3", Options: map[string]string{"access_key_id": "me"}, Key: secret.New("mine")}, amazon,
			"s3 map[access_key_id:me region:here secret_access_key:mine]", ""},
		"github":    {images.Cache{Kind: "gha", Options: map[string]string{"scope": "web"}}, github, "gha map[scope:web token:token url:http://results url_v2:http://results]", ""},
		"no scope":  {images.Cache{Kind: "gha"}, github, "gha map[scope:shop token:token url:http://results url_v2:http://results]", ""},
		"elsewhere": {images.Cache{Kind: "gha", Write: true}, nil, "", ""},
		"azure":     {images.Cache{Kind: "azblob", Options: map[string]string{"account_url": "u"}, Key: secret.New("k")}, nil, "azblob map[account_url:u secret_access_key:k]", ""},
	} {
		var opt client.SolveOpt
		s := solver(t, c.env)
		s.Secrets = &secret.Set{}
		s.cacheOptions(&opt, &images.Product{Recipe: &images.Recipe{Addr: "image.shop"}, Tags: []string{"r/web:1", "r/web:2"}}, c.cache, false)
		if got := entries(opt.CacheImports); got != c.read {
			t.Errorf("%s: read is %s", name, got)
		}
		if got := entries(opt.CacheExports); got != c.write {
			t.Errorf("%s: written is %s", name, got)
		}
		if text := s.Secrets.Redact("key=mine"); c.cache.Key.IsSet() && c.cache.Kind == "s3" && strings.Contains(text, "mine") {
			t.Errorf("%s: the key is shown: %s", name, text)
		}
	}
}

func TestCacheOfGitHubWithoutItsVariables(t *testing.T) {
	for onGitHub, want := range map[string]int{"true": 1, "": 0} {
		s, warnings := solver(t, map[string]string{"GITHUB_ACTIONS": onGitHub}), 0
		s.Warn = func(ds diag.List) { warnings += len(ds) }
		s.cacheOptions(&client.SolveOpt{}, &images.Product{Recipe: &images.Recipe{}}, images.Cache{Kind: "gha"}, false)
		if warnings != want {
			t.Errorf("GITHUB_ACTIONS=%s gives %d warnings", onGitHub, warnings)
		}
	}
}

func entries(list []client.CacheOptionsEntry) string {
	var out []string
	for _, e := range list {
		out = append(out, fmt.Sprint(e.Type, " ", e.Attrs))
	}
	return strings.Join(out, " ")
}
