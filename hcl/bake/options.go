package bake

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// loseOptions names the options of an entry that nothing has taken.
func (im *image) loseOptions(attribute string, o options) {
	if len(o) > 0 {
		im.losef("these options in %s weren't converted: %s.", attribute, strings.Join(sorted(o), ", "))
	}
}

// outputKinds are the outputs with a path, by the names of BuildKit's exporters.
var outputKinds = map[string]string{"": "directory", "local": "directory", "oci": "oci-archive",
	"docker": "docker-archive"}

func (im *image) outputs() {
	for _, o := range optionsOf(im.take("output"), "dest") {
		exporter, dest := im.plain(o.take("type")), o.take("dest")
		kind := outputKinds[exporter]
		if o.take("tar") == "false" && exporter == "oci" {
			kind = "oci"
		}
		switch {
		case kind != "" && dest != "" && strings.Trim(im.plain(dest), "./") == "":
			im.losef("the output to %s wasn't converted, because an output replaces its directory.", im.plain(dest))
		case kind != "" && dest != "" && dest != "-":
			if !im.claims(filepath.Clean(im.plain(dest))) {
				continue
			}
			var b body
			b.set("path", im.quote(im.path(dest)))
			if name := o.take("name"); name != "" {
				b.set("name", im.quote(name))
			}
			im.add(b, "output", kind)
		case exporter == "docker" && dest == "":
			im.losef(`the output type "docker" wasn't converted. Run image build -load.`)
		case exporter == "registry" || exporter == "image" || exporter == "cacheonly":
			o.take("push")
		default:
			im.losef("the output %s wasn't converted. Blocks have no such output.", cmp.Or(exporter, im.plain(dest)))
			continue
		}
		im.loseOptions("output", o)
	}
}

func (im *image) secrets() {
	byID := map[string]options{} // the last one counts
	for _, o := range optionsOf(im.take("secret"), "id") {
		byID[o.take("id")] = o
	}
	for _, id := range sorted(byID) {
		var b body
		o := byID[id]
		kind, file, env := o.take("type"), o.take("src", "source"), o.take("env")
		if _, err := os.Stat(filepath.Join(im.from, id)); kind == "" && file+env == "" && err != nil {
			kind = "env" // an id alone is the name of a variable or of a file
		}
		if kind == "env" || env != "" {
			b.set("env", im.quote(cmp.Or(env, file, id)))
		} else {
			b.set("file", im.quote(im.path(cmp.Or(file, id))))
		}
		im.add(b, "secret", im.plain(id))
		im.loseOptions("secret", o)
	}
	for _, o := range optionsOf(im.take("ssh"), "id") {
		if o.take("id"); len(o) > 0 {
			im.losef("the keys in ssh weren't converted. Steps use your SSH agent: add the keys with ssh-add.")
		}
	}
}

// cache is a place that a target reads its cache from, and may write it to.
type cache struct {
	kind, place, mode string
	write             bool
	options           map[string]any
}

// cacheOptions are those that say where a remote cache is. Others may be credentials.
var cacheOptions = []string{"account_url", "blobs_prefix", "bucket", "container", "endpoint_url", "manifests_prefix",
	"name", "prefix", "region", "scope", "use_path_style"}

func (im *image) caches() {
	var all []cache
	for _, attribute := range []string{"cache-to", "cache-from"} {
		for _, o := range optionsOf(im.take(attribute), "ref") {
			c := cache{kind: cmp.Or(im.plain(o.take("type")), "registry"), place: o.take("ref", "dest", "src"),
				mode: o.take("mode"), write: attribute == "cache-to", options: map[string]any{}}
			for _, key := range cacheOptions {
				if value := o.take(key); value != "" {
					c.options[key] = value
				}
			}
			im.loseOptions(attribute, o)
			// A block reads the cache that it writes.
			if !slices.ContainsFunc(all, c.samePlace) {
				all = append(all, c)
			}
		}
	}
	for _, c := range all {
		im.cache(c)
	}
}

func (c cache) samePlace(other cache) bool {
	return c.kind == other.kind && c.place == other.place && text(c.options) == text(other.options)
}

func (im *image) cache(c cache) {
	var b body
	switch c.kind {
	case "registry":
		b.set("ref", im.quote(c.place))
	case "local":
		b.set("path", im.quote(im.path(c.place)))
	case "gha", "s3", "azblob":
		im.setMap(&b, "options", c.options)
	case "inline":
	default:
		im.losef("the cache of the type %s wasn't converted. Blocks have no such cache.", c.kind)
		return
	}
	if !c.write {
		b.set("write", "false")
	} else if c.mode != "" {
		b.set("mode", im.quote(c.mode))
	}
	im.add(b, "cache", c.kind)
}

func (im *image) attestations() {
	byType := map[string]options{} // the last one counts
	for _, o := range optionsOf(im.take("attest"), "type") {
		byType[o.take("type")] = o
	}
	for _, kind := range sorted(byType) {
		switch o := byType[kind]; {
		case im.plain(o.take("disabled")) == "true":
		case kind == "provenance":
			im.set("provenance", im.quote(cmp.Or(o.take("mode"), "min")))
			im.loseOptions("attest", o)
		case kind == "sbom":
			im.set("sbom", im.quote(cmp.Or(o.take("generator"), "spdx")))
			im.loseOptions("attest", o)
		default:
			im.losef("the attestation %s wasn't converted. Blocks have no such setting.", kind)
		}
	}
}
