package collect

import (
	"net/url"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/image"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// attention warns about what may be downloaded later, which only the user can judge: by commands,
// and by the agents that run containers.
func (c *collector) attention(all []need) {
	warn := func(n need, summary, format string, args ...any) {
		c.report(diag.Warnf(n.Source, summary, format, args...)[0])
	}
	for _, n := range all {
		switch o := n.op.(type) {
		case steps.Command:
			if _, declared := n.Spec.(linux.Command); !declared {
				continue // of a provider, which downloads with operations for that
			}
			for _, word := range strings.FieldsFunc(o.Script, func(r rune) bool { return strings.ContainsRune(" \t\n'\"`()<>|;&", r) }) {
				if (strings.HasPrefix(word, "http://") || strings.HasPrefix(word, "https://")) && !c.Near.Have(word) && !c.own(word) {
					warn(n, "Command may need internet access", "This command mentions %s. If it downloads that, it fails on hosts without internet access. Use a download or archive block for the file: the bundle then contains it.", steps.PlainURL(word))
				}
			}
		case steps.Call:
			for _, ref := range containerImages(n.Spec) {
				if !c.Near.Have("//"+ref) && !c.builds(ref) {
					warn(n, "Image comes from a registry", "Agents pull the image %s themselves. If they can't reach its registry, declare an image block with from = %q and a tag in a registry of their network, and use that: the bundle then contains the image.", ref, ref)
				}
			}
		}
	}
}

// containerImages returns the images that an app or a job runs.
func containerImages(spec any) []string {
	switch r := spec.(type) {
	case app.Resource:
		return r.App.Images()
	case app.JobResource:
		return r.Job.Images()
	}
	return nil
}

// builds reports whether an image of the configuration is delivered under a reference.
func (c *collector) builds(ref string) bool {
	name, _, _ := strings.Cut(ref, "@")
	return slices.ContainsFunc(c.Desired.Resources, func(r *plan.Resource) bool {
		i, ok := r.Spec.(image.Image)
		return ok && slices.ContainsFunc(i.Product.Names(), func(tag string) bool { return tag == ref || strings.HasPrefix(tag, name+":") || tag == name })
	})
}

// own reports whether a URL in a command is about the host itself or another one of the
// configuration, or not known before the command runs.
func (c *collector) own(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return true
	}
	name := u.Hostname()
	_, declared := c.Hosts[name]
	return declared || name == "" || name == "localhost" || strings.HasPrefix(name, "127.") || strings.Contains(name, "$")
}
