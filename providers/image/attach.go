package image

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/sbom"
	"github.com/clusterform/clusterform/images/signature"
	"github.com/clusterform/clusterform/providers"
)

// sbom reads which lists of software (SBOMs) the image gets: clusterform attaches those in its
// own formats to the pushed image, and a scanner's comes with the build.
func (x *expander) sbom() {
	for _, s := range x.b.SBOM.V {
		switch {
		case slices.Contains(sbom.Formats, s):
			x.p.SBOM = append(x.p.SBOM, s)
		case x.r.SBOM != "":
			x.errorf(x.b.SBOM.At, "Several scanners", "sbom accepts %s, and one scanner image. %q and %q are two.", strings.Join(sbom.Formats, ", "), x.r.SBOM, s)
		default:
			x.r.SBOM = s
		}
	}
}

func (x *expander) sign() {
	b := x.b.Sign
	if b == nil {
		return
	}
	keyless := b.Identity.Set || b.Issuer.Set || b.Token.Set || b.TokenFile.Set || b.Fulcio.Set || b.Rekor.Set || b.TrustedRoot.Set
	switch {
	case b.Key.Set && keyless:
		x.errorf(b.Key.At, "Key and identity", "An image is signed either with a key or keyless. Remove key, or the arguments for keyless signing.")
	case b.Key.Set:
		key, err := signature.Parse(b.Key.V.Reveal(), b.Password.V.Reveal())
		if err != nil {
			x.errorf(b.Key.At, "Unsuitable key", "The image can't be signed with this key: %v.", err)
			return
		}
		x.p.Signer = key
	case !b.Identity.Set || !b.Issuer.Set:
		x.errorf(b.Range, "Missing required argument", "Set key, or identity and issuer for keyless signing. In GitHub Actions, for example:\n    identity = \"https://github.com/OWNER/REPOSITORY/*\"\n    issuer   = \"https://token.actions.githubusercontent.com\"")
	case b.Token.Set && b.TokenFile.Set:
		x.errorf(b.TokenFile.At, "Unclear token", "token and token_file are mutually exclusive. Remove one of them.")
	default:
		x.keyless(b)
	}
}

func (x *expander) keyless(b *signBlock) {
	k := &signature.Keyless{Identity: b.Identity.V, Issuer: b.Issuer.V, Token: b.Token.V, TokenFile: x.path(b.TokenFile.V), Root: signature.PublicRoot(),
		Fulcio: strings.TrimSuffix(b.Fulcio.Or(signature.PublicFulcio), "/"), Rekor: strings.TrimSuffix(b.Rekor.Or(signature.PublicRekor), "/")}
	for _, u := range []providers.Attr[string]{b.Fulcio, b.Rekor} {
		if u.Set && !strings.HasPrefix(u.V, "https://") && !strings.HasPrefix(u.V, "http://") {
			x.errorf(u.At, "Not a URL", "%q isn't a URL. Write https:// before the name of the server.", u.V)
		}
	}
	if b.TrustedRoot.Set {
		var err error
		if k.Root, err = signature.ParseRoot(b.TrustedRoot.V); err != nil {
			x.errorf(b.TrustedRoot.At, "Unsuitable trusted root", "The trusted root is unreadable: %v.", err)
		}
	} else if b.Fulcio.Set || b.Rekor.Set {
		x.errorf(b.Fulcio.Place(b.Rekor.At), "Missing required argument", "Signatures of your own services can't be verified without trusted_root. Set it to their trusted_root.json.")
	}
	x.p.Signer = k
}
