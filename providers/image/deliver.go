package image

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// format sets the format of the manifest. Docker's is only for Mesos, which can't read an index.
func (x *expander) format() {
	switch f := x.b.Format; {
	case !f.Set || f.V == "oci":
	case f.V != "docker":
		x.errorf(f.At, "Unknown format", "format is \"oci\" or \"docker\", not %q.", f.V)
	case len(x.r.Platforms) > 1 || x.r.SBOM != "" || x.r.Provenance != "":
		x.errorf(f.At, "Format holds only one image", "format = \"docker\" can't be combined with several platforms, "+
			"provenance, or a scanner image in sbom. Remove these, or declare a second image for the Mesos containerizer.")
	default:
		x.r.Config.Docker = true
	}
}

func (x *expander) compression() {
	switch c := x.b.Compression; {
	case !c.Set || c.V == "gzip":
	case c.V != "zstd":
		x.errorf(c.At, "Unknown compression", "compression is \"gzip\" or \"zstd\", not %q.", c.V)
	case x.r.Config.Docker:
		x.errorf(c.At, "Format needs gzip", "format = \"docker\" has no layers in zstd. Remove compression.")
	default:
		x.r.Zstd = true
	}
}

// config is what a container is started with.
func (x *expander) config() {
	b := x.b
	c := images.Config{At: x.in.Range, User: b.User.V, Volumes: b.Volumes.V, Labels: b.Labels.V, Annotations: b.Annotations.V, StopSignal: b.StopSignal.V}
	for _, e := range b.Expose.V {
		port, proto, ok := strings.Cut(e, "/")
		if !ok {
			proto = "tcp"
		}
		if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 || proto != "tcp" && proto != "udp" && proto != "sctp" {
			x.errorf(b.Expose.At, "Not a port", "%q isn't a port. Write a number, or a number with /udp.", e)
			continue
		}
		c.Expose = append(c.Expose, port+"/"+proto)
	}
	slices.Sort(c.Expose)
	for _, v := range b.Volumes.V {
		if !strings.HasPrefix(v, "/") {
			x.errorf(b.Volumes.At, "Path is not absolute", "A volume begins with a slash; this is %q.", v)
		}
	}
	if b.Entrypoint.Set {
		c.Entrypoint = b.Entrypoint.V.exec()
	}
	if b.Command.Set {
		c.Command = b.Command.V.exec()
	}
	if h := b.Healthcheck; h != nil {
		c.Healthcheck = &images.Healthcheck{Interval: int64(h.Interval.V.Duration), Timeout: int64(h.Timeout.V.Duration), StartPeriod: int64(h.StartPeriod.V.Duration), Retries: h.Retries.V}
		c.Healthcheck.Test = x.healthTest(h)
	}
	x.r.Config = c
}

// outputs are where the image goes.
func (x *expander) outputs() {
	b := x.b
	for _, t := range b.Tags.V {
		n, err := reference.ParseNormalizedNamed(t)
		if err != nil {
			x.errorf(b.Tags.At, "Not the name of an image", "%q isn't a valid image name: %v.", t, err)
			continue
		}
		if _, ok := n.(reference.Digested); ok {
			x.errorf(b.Tags.At, "Tag with a digest", "%q has a digest, which is only known after the build. Write a tag.", t)
			continue
		}
		if reference.IsNameOnly(n) {
			x.errorf(b.Tags.At, "Image without a version", "%q has no tag, which would mean latest. Write one: %q.", t, t+":1.0")
			continue
		}
		x.p.Tags = append(x.p.Tags, t)
		if b.Push.Or(true) {
			x.p.Outputs = append(x.p.Outputs, images.Output{Kind: images.Push, At: b.Tags.At, Ref: t})
		}
	}
	for _, o := range b.Outputs {
		if !slices.Contains(images.OutputKinds(), o.Kind) {
			x.errorf(o.Range, "Unknown kind of output", "An output is %s, not %q.%s", strings.Join(images.OutputKinds(), ", "), o.Kind, diag.DidYouMean(o.Kind, images.OutputKinds()))
			continue
		}
		name := o.Name.V
		if name == "" && len(b.Tags.V) > 0 {
			name = b.Tags.V[0]
		}
		x.p.Outputs = append(x.p.Outputs, images.Output{Kind: images.OutputKind(o.Kind), At: o.Range, Path: x.path(o.Path.V), Ref: name})
	}
	seen := map[string]bool{}
	for _, o := range x.p.Outputs {
		if seen[o.Key()] {
			x.errorf(o.At, "Duplicate output", "%s is named twice.", o)
		}
		seen[o.Key()] = true
	}
	for addr, h := range x.in.World.Handles {
		other, ok := h.(*Handle)
		if !ok || addr == string(x.in.Addr) {
			continue
		}
		for _, o := range other.Product.Outputs {
			if seen[o.Key()] {
				x.errorf(x.in.Range, "Two images for one name", "%s and %s are both delivered to %s, so that each run would replace the other one. Rename one of them.", x.in.Addr, addr, o)
			}
		}
	}
}

func (x *expander) caches() {
	for _, c := range x.b.Caches {
		k := images.Cache{Kind: c.Kind, Ref: c.Ref.V, Path: x.path(c.Path.V), Write: c.Write.Or(true), Max: c.Mode.V == "max", Options: c.Options.V, Key: c.Key.V}
		argument, known := images.CacheKinds[c.Kind]
		switch {
		case c.Kind == "registry" && !c.Ref.Set:
			x.errorf(c.Range, "Missing required argument", "A registry cache needs ref, its name in the registry.")
		case c.Kind == "local" && !c.Path.Set:
			x.errorf(c.Range, "Missing required argument", "A local cache needs path, its directory.")
		case !known:
			x.errorf(c.Range, "Unknown kind of cache", "A cache is %s, not %q.", strings.Join(slices.Sorted(maps.Keys(images.CacheKinds)), ", "), c.Kind)
		case (c.Options.Set || c.Key.Set) && argument != "options":
			x.errorf(c.Range, "Options without effect", "Only s3, azblob and gha accept options and a key. A %s cache accepts %s.", c.Kind, cmp.Or(argument, "neither"))
		case c.Mode.Set && c.Mode.V != "min" && c.Mode.V != "max":
			x.errorf(c.Mode.At, "Unknown mode", "mode is \"min\" or \"max\", not %q.", c.Mode.V)
		}
		x.p.Caches = append(x.p.Caches, k)
	}
}

// builder returns the builder that is the image's lane, and notes the nodes that build other
// platforms.
func (x *expander) builder() images.Builder {
	of := func(a providers.Attr[providers.Ref]) images.Builder {
		b, ok := x.in.World.Handles[a.V.ID].(*images.Builder)
		if !ok {
			x.errorf(a.At, "Not a builder", "%s isn't a builder block.", a.V.ID)
			return images.Builder{}
		}
		return *b
	}
	seen := map[string]bool{}
	for _, n := range x.b.Nodes {
		if !slices.Contains(x.b.Platforms.V, n.Platform) || seen[n.Platform] {
			x.errorf(n.Range, "Not a platform of the image", "Each node builds a different one of the image's platforms. %q isn't in platforms, or another node builds it.", n.Platform)
		}
		seen[n.Platform] = true
		x.p.Nodes = append(x.p.Nodes, images.Node{Platform: n.Platform, Builder: of(n.Builder)})
	}
	if !x.b.Builder.Set {
		return images.Builder{Name: images.DefaultBuilder}
	}
	return of(x.b.Builder)
}

func expandBuilder(in *providers.Instance, b *builderBlock) (providers.Expansion, diag.List) {
	var ds diag.List
	d := &images.Builder{Name: string(in.Addr), At: in.Range, Address: b.Address.V, CA: b.CA.V, Cert: b.Certificate.V, Key: b.Key.V, ServerName: b.ServerName.V, Config: b.Config.V, Socket: b.Socket.Or("/run/buildkit/buildkitd.sock")}
	if b.Address.Set && b.Host.Set {
		ds = append(ds, diag.Errorf(b.Host.At, "Address and host", "address and host are mutually exclusive. Remove one of them.")...)
	}
	if b.Address.Set {
		scheme, _, ok := strings.Cut(b.Address.V, "://")
		known := []string{"tcp", "unix", "docker-container", "docker", "buildx", "podman-container", "nerdctl-container", "kube-pod", "ssh"}
		if !ok || !slices.Contains(known, scheme) {
			ds = append(ds, diag.Errorf(b.Address.At, "Not an address of a builder", "Invalid address %q: expected tcp://HOST:PORT, unix:///PATH, docker-container://NAME, buildx://NAME or docker://.", b.Address.V)...)
		}
	}
	if b.Certificate.Set != b.Key.Set {
		ds = append(ds, diag.Errorf(b.Certificate.Place(b.Key.At), "Certificate without its key", "certificate and key go together.")...)
	}
	if b.Host.Set {
		if len(b.Host.V) != 1 {
			ds = append(ds, diag.Errorf(b.Host.At, "Not one host", "A builder runs on one host, not on %d. For one builder on each host, use for_each.", len(b.Host.V))...)
		} else {
			d.Host = b.Host.V[0]
		}
	}
	seen := map[string]bool{}
	for _, r := range b.Registries {
		if seen[r.Host] {
			ds = append(ds, diag.Errorf(r.Range, "Duplicate registry", "Duplicate block for the registry %s.", r.Host)...)
		}
		seen[r.Host] = true
		if strings.Contains(r.Host, "/") {
			ds = append(ds, diag.Errorf(r.Range, "Not the name of a registry", "%q isn't a registry. Write its host and port, without https:// and without a path.", r.Host)...)
		}
		if r.Username.Set != r.Password.Set {
			ds = append(ds, diag.Errorf(r.Range, "User without a password", "username and password go together.")...)
		}
		d.Registries = append(d.Registries, images.Registry{Host: r.Host, Username: r.Username.V, Password: r.Password.V, Plain: r.Plain.V, Insecure: r.Insecure.V, CA: r.CA.V})
	}
	return providers.Expansion{Handle: d}, ds
}
