package image

import (
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/take"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

type takeBlock struct {
	Range    diag.Range                           `cf:",range"`
	From     providers.Attr[Origin]               `cf:"from,required" doc:"a stage, an image with a tag or a digest, or another image block"`
	Programs providers.Attr[providers.StringList] `cf:"programs" doc:"binaries to copy: names in the PATH of the source stage, or absolute paths"`
	Paths    providers.Attr[providers.StringList] `cf:"paths" doc:"absolute paths or patterns of files and directories; copied to the same paths"`
	Packages providers.Attr[providers.StringList] `cf:"packages" doc:"installed packages of dpkg or apk, or of conda as conda/NAME, without documentation and translations"`
	With     providers.Attr[providers.StringList] `cf:"with" doc:"extras: config, certificates, timezones, user, tmp, locale, charsets, links, bytecode"`
	Exclude  providers.Attr[providers.StringList] `cf:"exclude" doc:"absolute paths or patterns to leave out, with the libraries that only they need"`
}

func (x *expander) take(b *takeBlock) images.Step {
	names := func(a providers.Attr[providers.StringList]) take.Names {
		return take.Names{List: a.V, At: a.Place(b.Range)}
	}
	request := &take.Request{Programs: names(b.Programs), Paths: names(b.Paths), Packages: names(b.Packages),
		With: names(b.With), Exclude: names(b.Exclude), At: b.Range}
	return images.Step{At: b.Range, Copy: &images.Copy{From: x.origin(b.From), At: b.Range, Take: request}}
}

type shrinkBlock struct {
	Range    diag.Range                           `cf:",range"`
	From     providers.Attr[Origin]               `cf:"from,required" doc:"the original image: a stage, an image with a tag or a digest, or another image block"`
	Without  providers.Attr[providers.StringList] `cf:"without" doc:"categories of files to remove; default: documentation, caches, headers, static-libraries, build-tools, package-manager, unneeded-packages, credentials"`
	Remove   providers.Attr[providers.StringList] `cf:"remove" doc:"additional packages, and absolute paths or patterns, to remove; a package is kept if something depends on it"`
	Keep     providers.Attr[providers.StringList] `cf:"keep" doc:"packages, and absolute paths or patterns, to always keep, with the packages that they depend on"`
	Bytecode providers.Attr[bool]                 `cf:"bytecode" doc:"compile Python modules to bytecode, for a faster start and a larger image"`
}

// shrink makes a stage begin with what is left of an original.
func (x *expander) shrink(b *shrinkBlock, s *images.Stage) {
	if x.b.From.Set && s.From.Kind != images.FromScratch {
		x.errorf(x.b.From.At, "Base and shrink", "from and shrink are mutually exclusive. Name the original in shrink.")
	}
	original := x.origin(b.From)
	if original.Kind == images.FromContext || original.Kind == images.FromScratch {
		x.errorf(b.From.At, "Nothing to shrink", "The original must be a stage, an image with a tag, or an image block.")
		return
	}
	names := func(a providers.Attr[providers.StringList], otherwise ...string) take.Names {
		return take.Names{List: a.Or(otherwise), At: a.Place(b.Range)}
	}
	request := &take.Request{At: b.Range, With: take.Names{List: []string{take.Config}, At: b.Bytecode.Place(b.Range)},
		Shrink: &take.Removal{Without: names(b.Without, take.Kinds()...), Remove: names(b.Remove), Keep: names(b.Keep)}}
	if b.Bytecode.V {
		request.With.List = append(request.With.List, "bytecode")
	}
	step := images.Step{At: b.Range, Copy: &images.Copy{From: original, At: b.Range, Take: request}}
	s.From = images.Origin{Kind: images.FromScratch, At: b.Range}
	s.Steps = append([]images.Step{step}, s.Steps...)
}
