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
	Programs providers.Attr[providers.StringList] `cf:"programs" doc:"names in the PATH of that stage, or absolute paths"`
	Paths    providers.Attr[providers.StringList] `cf:"paths" doc:"absolute paths or patterns of files and directories; they keep their place"`
	Packages providers.Attr[providers.StringList] `cf:"packages" doc:"installed packages of dpkg or apk, or of conda as conda/NAME, without documentation and translations"`
	With     providers.Attr[providers.StringList] `cf:"with" doc:"extras: config, certificates, timezones, user, tmp, locale, charsets, bytecode"`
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
