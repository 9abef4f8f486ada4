package output

import (
	"context"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/images/sbom"
)

// push sends an image to a registry. Signatures and documents are attached before the tag moves,
// so that whoever pulls the tag finds the image signed.
func (x *Outputs) push(ctx context.Context, p *images.Product, ref string, item store.Item) error {
	if p.Signer == nil && len(p.SBOM) == 0 {
		return x.Registry.Push(ctx, ref, item)
	}
	if p.Signer != nil {
		if err := p.Signer.Ready(x.Env); err != nil {
			return err
		}
	}
	digest, err := item.Digest()
	if err != nil {
		return err
	}
	if err := x.Registry.PushDigest(ctx, ref, digest.String(), item); err != nil {
		return err
	}
	err = x.documents(ctx, p, ref, item, func(m Platform, format string) error {
		text, err := x.Bill(ctx, ref, m, format)
		if err != nil {
			return err
		}
		return x.Registry.Attach(ctx, ref, m, sbom.MediaTypes[format], text)
	})
	if err != nil {
		return err
	}
	if p.Signer != nil {
		if err := x.attest(ctx, p, ref, item); err != nil {
			return fmt.Errorf("the SBOM can't be signed, so the tag is unchanged: %w", err)
		}
		if err := x.Registry.Sign(ctx, ref, item, x.Env, p.Signer); err != nil {
			return fmt.Errorf("the image can't be signed, so the tag is unchanged: %w", err)
		}
	}
	return x.Registry.Push(ctx, ref, item)
}

// attest signs the bills of all platforms as statements about the digest of the tag, where cosign looks.
func (x *Outputs) attest(ctx context.Context, p *images.Product, ref string, item store.Item) error {
	if len(p.SBOM) == 0 {
		return nil
	}
	list, err := Platforms(item)
	if err != nil {
		return err
	}
	kinds := predicates(p)
	return x.Registry.Attest(ctx, ref, item, x.Env, p.Signer, kinds, func(kind string) (bills [][]byte, _ error) {
		for _, m := range list {
			text, err := x.Bill(ctx, ref, m, p.SBOM[slices.Index(kinds, kind)])
			if err != nil {
				return nil, err
			}
			bills = append(bills, text)
		}
		return bills, nil
	})
}

func predicates(p *images.Product) (kinds []string) {
	for _, format := range p.SBOM {
		kinds = append(kinds, sbom.Predicates[format])
	}
	return kinds
}

// lacks says what isn't attached to the image that a tag holds, but should be.
func (x *Outputs) lacks(ctx context.Context, p *images.Product, ref, digest string) ([]string, error) {
	var out []string
	if p.Signer != nil {
		signed, err := x.Registry.Signed(ctx, ref, digest, p.Signer)
		if err != nil {
			return nil, err
		}
		if !signed {
			out = append(out, fmt.Sprintf("it isn't signed %s yet", p.Signer))
		}
	}
	if len(p.SBOM) == 0 {
		return out, nil
	}
	if p.Signer != nil {
		// The signed bills come last, so they stand for the others.
		unsigned, err := x.Registry.Unattested(ctx, ref, digest, p.Signer, predicates(p))
		for _, format := range p.SBOM {
			if slices.Contains(unsigned, sbom.Predicates[format]) {
				out = append(out, fmt.Sprintf("its SBOM (%s) isn't signed %s yet", format, p.Signer))
			}
		}
		return out, err
	}
	item, err := x.Registry.Image(ctx, ref, digest)
	if err != nil {
		return nil, err
	}
	err = x.documents(ctx, p, ref, item, func(_ Platform, format string) error {
		out = append(out, "its SBOM ("+format+") isn't attached yet")
		return nil
	})
	return out, err
}

// documents calls missing for each document that isn't attached to an image in a registry:
// each platform has its own.
func (x *Outputs) documents(ctx context.Context, p *images.Product, ref string, item store.Item, missing func(m Platform, format string) error) error {
	if len(p.SBOM) == 0 {
		return nil
	}
	list, err := Platforms(item)
	if err != nil {
		return err
	}
	for _, m := range list {
		digest, err := m.Digest()
		if err != nil {
			return err
		}
		for _, format := range p.SBOM {
			attached, err := x.Registry.Attached(ctx, ref, digest.String(), sbom.MediaTypes[format])
			if err == nil && !attached {
				err = missing(m, format)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// Bill is the bill of materials of an image, in one of sbom.Formats.
func (x *Outputs) Bill(ctx context.Context, name string, img Platform, format string) ([]byte, error) {
	digest, err := img.Digest()
	if err != nil {
		return nil, err
	}
	config, err := img.ConfigFile()
	if err != nil {
		return nil, err
	}
	software, err := minimal.Packages(ctx, img.Image, x.Store)
	if err != nil {
		return nil, err
	}
	if gaps := sbom.Gaps(name, software); len(gaps) > 0 && x.Warn != nil {
		x.Warn(gaps)
	}
	return sbom.Write(format, sbom.Image{Name: name, Digest: digest.String(), Created: config.Created.Time, Tool: x.Version}, software)
}
