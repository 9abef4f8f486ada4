package image

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/diag"
)

// sharedCaches warns of caches that another image also writes. The last build replaces the whole cache.
func (x *expander) sharedCaches() {
	for _, addr := range slices.Sorted(maps.Keys(x.in.World.Handles)) {
		other, ok := x.in.World.Handles[addr].(*Handle)
		if !ok || addr == x.r.Addr {
			continue
		}
		for i, c := range x.p.Caches {
			place, argument := placeOf(c)
			same := func(o images.Cache) bool { at, _ := placeOf(o); return at == place }
			if place != "" && slices.ContainsFunc(other.Product.Caches, same) {
				x.ds = append(x.ds, diag.Warnf(x.b.Caches[i].Range, "Images overwrite each other's cache",
					"%s and %s write the same %s cache, which only keeps the last build. Give each its own %s, or set "+
						"write = false in one.", x.r.Addr, addr, c.Kind, argument)...)
			}
		}
	}
}

// placeOf identifies where a cache is written, and names the argument that chooses it. place is "" if
// no other image can write there.
func placeOf(c images.Cache) (place, argument string) {
	o := c.Options
	switch {
	case !c.Write:
	case c.Kind == "registry" || c.Kind == "local":
		return c.Kind + " " + c.Ref + c.Path, images.CacheKinds[c.Kind]
	case c.Kind == "gha" && o["scope"] != "":
		return "gha " + o["scope"], "scope in options"
	case c.Kind == "s3" || c.Kind == "azblob":
		where := []string{c.Kind, o["endpoint_url"], o["account_url"], o["bucket"], o["container"], o["prefix"],
			o["manifests_prefix"], cmp.Or(o["name"], "buildkit")}
		return fmt.Sprintf("%q", where), "name in options"
	}
	return "", ""
}

// publishedPasswords warns of URLs with a password in the variables of steps, which the full provenance records.
func (x *expander) publishedPasswords() {
	if x.r.Provenance != "max" {
		return
	}
	at := x.b.Provenance.At // the line of the variable would show the password
	check := func(variables map[string]string) {
		for _, name := range slices.Sorted(maps.Keys(variables)) {
			isURL := strings.Contains(variables[name], "://") || strings.HasSuffix(strings.ToLower(name), "_proxy")
			if isURL && images.Password(variables[name]) != "" {
				x.ds = append(x.ds, diag.Warnf(at, "Provenance publishes a password", "%s has a URL with a password. With "+
					"provenance = \"max\", everybody who pulls %s can read it. Pass it as a secret with env = %[1]q, "+
					"or set provenance = \"min\".", name, x.r.Addr)...)
			}
		}
	}
	for _, r := range x.r.All() {
		if r.Dockerfile != nil {
			check(r.Dockerfile.Args)
		}
		for _, s := range r.Stages {
			check(s.Arg)
			check(s.Env)
			for _, step := range s.Steps {
				if step.Run != nil {
					check(step.Run.Env)
				}
			}
		}
	}
}

// onlyFiles accepts the findings about how containers start if the image is only a way to make a directory.
func (x *expander) onlyFiles() {
	isImage := func(o images.Output) bool { return o.Kind != images.Directory }
	runs := x.b.Entrypoint.Set || x.b.Command.Set || len(x.b.Tags.V) > 0
	if len(x.p.Outputs) > 0 && !slices.ContainsFunc(x.p.Outputs, isImage) && !runs {
		const noEntrypoint = "program:" // the finding of this rule that has no path
		x.p.Ignore = append(slices.Clip(x.p.Ignore), "root-user", noEntrypoint, images.Untested)
	}
}
