package minimal

import (
	"bytes"
	"compress/zlib"
	"debug/elf"
	"encoding/json"
	"io"
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/lazy"
)

// This file has the readers for further ecosystems, and those that have none. Together with software.go and
// packages.go, it covers the catalogers that syft 1.44 uses for images.

// unread are the files of ecosystems without a reader, as patterns of the last parts of their paths.
var unread = []struct {
	ecosystem string
	tails     []string
}{
	{"RPM", []string{"rpm/Packages", "rpm/Packages.db", "rpm/rpmdb.sqlite", "rpmmanifest/container-manifest-2"}},
	{"pacman", []string{"pacman/local/*/desc"}},
	{"Portage", []string{"var/db/pkg/*/*/CONTENTS"}},
	{"Nix", []string{"nix/store/*", "nix/var/nix/db/db.sqlite"}},
	{"Homebrew", []string{"Cellar/*/*/.brew/*.rb", "Formula/*.rb"}},
	{"Snap", []string{"meta/snap.yaml", "snap/manifest.yaml", "snappy/dpkg.yaml"}},
	{"opkg", []string{"lib/opkg/status", "lib/opkg/info/*.control"}},
	{"Bitnami", []string{".spdx-*.spdx"}},
	{"Yarn Plug'n'Play", []string{".pnp.cjs", ".pnp.js"}},
	{"Conan", []string{"conaninfo.txt"}},
	{"PEAR and PECL", []string{".registry/*.reg", ".registry/*/*.reg"}},
	{"WordPress", []string{"wp-content/plugins/*/*.php", "wp-includes/version.php"}},
	{"PHP archives", []string{"*.phar", "bin/composer", "bin/wp"}},
	{"Java archives", []string{"*.par", "*.sar", "*.nar", "*.kar", "*.lpkg"}},
	{"GGUF models", []string{"*.gguf"}},
	{"Linux kernel", []string{"vmlinuz", "vmlinuz-*", "vmlinux", "vmlinux-*", "*.ko"}},
}

// unreadEcosystem returns the ecosystem without a reader that a file belongs to, or "".
func unreadEcosystem(file string) string {
	for _, u := range unread {
		if endsWith(file, u.tails) {
			return u.ecosystem
		}
	}
	return ""
}

// fromJSON returns the zero value for a file of another form.
func fromJSON[T any](data []byte) (v T) {
	_ = json.Unmarshal(codec.UTF8(data), &v)
	return v
}

// named returns one package, or none if the file lacks its name or its version.
func named(kind, name, version string) []Package {
	if name == "" || version == "" {
		return nil
	}
	return []Package{{Type: kind, Name: name, Version: version}}
}

// dotnet reads the libraries of a .NET app or runtime, whose keys are NAME/VERSION.
func dotnet(_ string, data []byte) (out []Package) {
	for key := range fromJSON[struct{ Libraries map[string]any }](data).Libraries {
		name, version, _ := strings.Cut(key, "/")
		out = append(out, named("nuget", strings.TrimPrefix(name, "runtimepack."), version)...)
	}
	return out
}

func nugetLock(_ string, data []byte) (out []Package) {
	type framework map[string]struct{ Resolved string }
	for _, packages := range fromJSON[struct{ Dependencies map[string]framework }](data).Dependencies {
		for name, p := range packages {
			out = append(out, named("nuget", name, p.Resolved)...)
		}
	}
	return out
}

func rPackage(_ string, data []byte) []Package {
	f := fields(string(data), ":")
	return named("cran", f["Package"], f["Version"])
}

type release struct{ Name, Version string }

// composer reads PHP's installed packages. Before Composer 2, the file had only the list.
func composer(_ string, data []byte) (out []Package) {
	for _, p := range append(fromJSON[struct{ Packages []release }](data).Packages, fromJSON[[]release](data)...) {
		out = append(out, named("composer", p.Name, p.Version)...)
	}
	return out
}

func conda(_ string, data []byte) []Package {
	p := fromJSON[release](data)
	return named("conda", p.Name, p.Version)
}

var rockspecName = lazy.Compile(`^(.+)-([^-]+-\d+)\.rockspec$`)

// rock reads the name of a rockspec. Its text is a program, but LuaRocks requires NAME-VERSION-REVISION.
func rock(file string, _ []byte) []Package {
	if m := rockspecName.FindStringSubmatch(path.Base(file)); m != nil {
		return named("luarocks", m[1], m[2])
	}
	return nil
}

var otpVersion = lazy.Compile(`\{\s*vsn\s*,\s*"([^"]+)"`)

// otp reads the resource file of an application of Erlang or Elixir.
func otp(file string, data []byte) []Package {
	if m := otpVersion.FindSubmatch(data); m != nil {
		return named("otp", strings.TrimSuffix(path.Base(file), ".app"), string(m[1]))
	}
	return nil
}

// embedded returns the packages that an ELF file names in its sections: the crates of cargo-auditable, and the
// package that it was built for (systemd.io/PACKAGE_METADATA_FOR_EXECUTABLE_FILES).
func embedded(program []byte) (out []Package) {
	f, err := elf.NewFile(bytes.NewReader(program))
	if err != nil {
		return nil
	}
	defer f.Close()
	if s := f.Section(".note.package"); s != nil {
		const header = 16 // three numbers and the owner, FDO
		note, _ := s.Data()
		p := fromJSON[struct{ Type, OS, Name, Version string }](bytes.TrimRight(note[min(header, len(note)):], "\x00"))
		if p.Type != "" && p.Name != "" {
			out = append(out, Package{Type: p.Type, Distro: p.OS, Name: p.Name, Version: p.Version})
		}
	}
	if s := f.Section(".dep-v0"); s != nil {
		out = append(out, crates(s.Open())...)
	}
	return out
}

func crates(compressed io.Reader) (out []Package) {
	r, err := zlib.NewReader(compressed)
	if err != nil {
		return nil
	}
	data, _ := io.ReadAll(io.LimitReader(r, mostKept)) // a damaged section describes nothing
	type crate struct{ Name, Version, Kind string }
	for _, c := range fromJSON[struct{ Packages []crate }](data).Packages {
		if c.Kind != "build" {
			out = append(out, named("cargo", c.Name, c.Version)...)
		}
	}
	return out
}
