package take

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// install adds a package of dpkg. A name that ends with * is marked as automatic.
func (m memory) install(name, fields string, files memory) memory {
	name, automatic := strings.CutSuffix(name, "*")
	out := m.plus(files)
	out[dpkgStatus] += installed(name, fields+"\nVersion: 1")
	out[dpkgInfo+"/"+name+".list"] = strings.Join(slices.Collect(maps.Keys(files)), "\n")
	if automatic {
		out["/var/lib/apt/extended_states"] += installed(name, "Auto-Installed: 1")
	}
	return out
}

func workshop() memory {
	const none = "Priority: optional"
	large := strings.Repeat("x", smallestProposal)
	return debian.
		install("apt", "Priority: required", memory{"/usr/bin/apt-get": program("")}).
		install("init", "Essential: yes\nDepends: merged", memory{"/usr/bin/flock": program("")}).
		install("usrmerge", "Provides: merged\nDepends: perl:any", memory{"/usr/lib/usrmerge/a": "a"}).
		install("perl", none, memory{"/usr/share/perl/A.pm": "a"}).
		install("perl-base", "Essential: yes", memory{"/usr/bin/perl": program("")}).
		install("gcc", "Depends: libisl (>= 1), xz", memory{"/usr/bin/gcc": program(""), "/lib": debian["/lib"]}).
		install("libisl*", none, memory{lib + "libisl.so.1": library("")}).
		install("xz*", none, memory{"/usr/bin/xz": program("")}).
		install("libpq-dev", "Depends: libpq5", memory{"/usr/include/pq.h": "h", lib + "libpq.so": "-> libpq.so.5"}).
		install("libpq5*", none, memory{lib + "libpq.so.5": library("")}).
		install("gs", "Depends: gs-data\nRecommends: gcc", memory{"/usr/bin/gs": program(""),
			"/usr/share/doc/gs/copyright": "c", "/usr/share/doc/gs/manual": "m"}).
		install("gs-data*", none, memory{"/usr/share/gs/init.ps": large}).
		plus(memory{"/usr/bin/cc": "-> /etc/alternatives/cc", "/etc/alternatives/cc": "-> /usr/bin/gcc",
			"/usr/local/lib/libown.a": "!<arch>\n", "/usr/local/lib/data.a": "a", "/usr/share/doc/shop/index": "i",
			"/root/.cache/pip/wheel": "w", "/root/.cache/models/m": large + "x", "/var/backups": "/",
			"/root/.netrc": "password a", "/root/.npmrc": "_authToken=a", "/home/shop/.npmrc": "fund=false",
			"/srv/timed.py": "a", "/opt/hashed.py": "a", "/srv/__pycache__/without-source.pyc": "abcd\x00...",
			"/srv/__pycache__/timed.pyc": "abcd\x00...", "/opt/__pycache__/hashed.pyc": "abcd\x03..."})
}

// goneFrom returns the names of the files that a shrink block removes, except records, and its warnings.
func goneFrom(t *testing.T, fat memory, r Removal, user string) (names []string, small memory, warnings string) {
	t.Helper()
	if r.Without.List == nil {
		r.Without.List = Kinds()
	}
	layer := mustSelect(t, Request{Shrink: &r}, stage(fat), Target{User: user})
	small, _ = made(t, fat, layer)
	for file := range fat {
		if small[file] != fat[file] && !strings.HasPrefix(file, "/var/lib/dpkg/") && !strings.Contains(file, "/db/") {
			names = appendOnce(names, path.Base(file))
		}
	}
	for _, w := range layer.Warnings {
		warnings += w.Detail
	}
	slices.Sort(names)
	return names, small, warnings
}

func TestSubtract(t *testing.T) {
	const compiler = "cc gcc libisl.so.1 libown.a pq.h"
	const usual = compiler + " .npmrc A.pm a apt-get manual wheel"
	for name, c := range map[string]struct {
		files                     memory
		removal                   Removal
		user, stay, also, warning string
	}{
		"by default":                          {},
		"an app that can't read root's files": {user: "shop", also: ".netrc"},
		"a script calls apt": {files: memory{"/a.sh": "# gcc\nif [ $A ]; then apt-get update; fi"},
			stay: "apt-get"},
		"the app compiles": {files: memory{"/a.py": `subprocess.run(["cc", name])`}, stay: compiler},
		"a word isn't a call": {files: memory{"/a.py": `mail["cc"] = a`,
			"/Dockerfile": "RUN /usr/bin/gcc"}},
		"a command line in code": {files: memory{"/a.js": "execSync(`cd ${dir} && apt-get check`)"},
			stay: "apt-get"},
		"npx has fetched a program": {
			files: memory{"/usr/bin/npx": "n", "/root/.npm/_npx/1/a": "a", "/root/.npm/_cacache/index": "i"}},
		"Perl by name": {files: memory{"/var/log/apt/history.log": "Commandline: apt-get install perl\n"},
			stay: "A.pm", also: "history.log"},
		"a script in Perl": {files: memory{"/job": "#!/usr/bin/perl\n"}, stay: "A.pm"},
		"a module links a library": {files: memory{"/site-packages/a.so": library("libisl.so.1")},
			stay: "libisl.so.1"},
		"a site links a manual":      {files: memory{"/var/www/help": "-> /usr/share/doc/gs"}, stay: "manual"},
		"settings name a manual":     {files: memory{"/etc/site.conf": "root /usr/share/doc/gs;"}, stay: "manual"},
		"a package needs a compiler": {files: workshop().install("varnish", "Depends: gcc", nil), stay: compiler},
		"keep a link":                {removal: Removal{Keep: list("/bin/cc")}, stay: compiler},
		"keep manuals":               {removal: Removal{Keep: list("/usr/share/doc")}, stay: "manual"},
		"one kind": {removal: Removal{Without: list(caches)},
			stay: compiler + " .npmrc A.pm a apt-get manual"},
		"remove": {removal: Removal{Remove: list("gs /root/.cache/mod*")},
			also: "copyright gs init.ps m"},
		"remove a dependency": {removal: Removal{Remove: list("gs-data")}, warning: "gs depends on gs-data"},
		"remove what a script has gained": {files: memory{"/a.sh": "gs"}, removal: Removal{Remove: list("gs")},
			warning: "/a.sh uses gs"},
		"remove a program that a package needs": {removal: Removal{Remove: list("/usr/bin/perl")}, also: "perl",
			files: workshop().install("exiftool", "Depends: perl-base",
				memory{"/usr/bin/exiftool": "#!/usr/bin/perl"}),
			warning: "exiftool stays and depends on perl-base, but remove covers its file /usr/bin/perl"},
		"remove data of a package": {removal: Removal{Remove: list("/usr/share/gs")}, also: "init.ps"},
		"a typo":                   {removal: Removal{Keep: list("libpq-dve")}, warning: `Did you mean "libpq-dev"`},
	} {
		t.Run(name, func(t *testing.T) {
			got, small, warnings := goneFrom(t, workshop().plus(c.files), c.removal, c.user)
			want := slices.DeleteFunc(strings.Fields(usual+" "+c.also), func(name string) bool {
				return slices.Contains(strings.Fields(c.stay), name)
			})
			if slices.Sort(want); !slices.Equal(got, want) {
				t.Errorf("gone are %v\nwant     %v", got, want)
			}
			if !strings.Contains(warnings, c.warning) || c.warning == "" && warnings != "" {
				t.Errorf("the warnings are %q", warnings)
			}
			if strings.Contains(small[dpkgStatus], "Package: gcc\n") != (small["/usr/bin/gcc"] != "") {
				t.Errorf("the records don't fit the files:\n%s", small[dpkgStatus])
			}
		})
	}
}

func TestSubtractByOtherRecords(t *testing.T) {
	const env = "/home/a/env/"
	for want, fat := range map[string]memory{
		"": debian.install("make", "Priority: optional", memory{"/usr/bin/make": "without a compiler"}),
		"gcc libisl.so.1": {"/usr/bin/gcc": "g", "/usr/lib/libisl.so.1": "i", "/usr/lib/libz.so.1": "z",
			"/usr/lib/libffi.so.8": "f", "/usr/bin/curl": "c", "/etc/apk/world": "curl\n.deps=1\n",
			apkDatabases[0]: "P:.deps\nD:gcc so:libffi.so.8\n\n" +
				"P:gcc\nD:so:libisl.so.1 so:libz.so.1\nF:usr/bin\nR:gcc\n\n" +
				"P:isl\np:so:libisl.so.1=1\nF:usr/lib\nR:libisl.so.1\n\n" +
				"P:z\np:so:libz.so.1=1\nF:usr/lib\nR:libz.so.1\n\n" +
				"P:ffi\np:so:libffi.so.8=8\nF:usr/lib\nR:libffi.so.8\n\nP:curl\nD:so:libz.so.1\nF:usr/bin\nR:curl\n"},
		"a.conda cmake cmake.json r.h": {env + "bin/cmake": "c", env + "bin/make": "m", env + "include/r.h": "h",
			env + "bin/go": "g", env + "pkgs/a.conda": "a",
			env + "conda-meta/cmake.json": `{"name": "cmake", "files": ["bin/cmake"]}`,
			env + "conda-meta/make.json":  `{"name": "make", "files": ["bin/make"]}`,
			env + "conda-meta/r.json":     `{"name": "r", "depends": ["make >=4"], "files": ["include/r.h"]}`},
	} {
		if got, _, _ := goneFrom(t, fat, Removal{}, ""); strings.Join(got, " ") != want {
			t.Errorf("gone are %v, want %s", got, want)
		}
	}
}

func TestTraceKeepsAndProposes(t *testing.T) {
	for trace, want := range map[string]string{
		"exec /usr/bin/flock":                                       "[] gs /root",
		"exec /usr/bin/gs\nopen /root/.netrc":                       "[] /root/.cache",
		"exec /usr/bin/cc\nopen /usr/include/pq.h":                  "[gcc] gs /root",
		"open /usr/share/gs/init.ps\nopen /usr/share/doc/gs/manual": "[/usr/share/doc/gs/manual] /root",
	} {
		outcome, err := Original{Stage: stage(workshop()), Accesses: accesses(trace)}.Subtract()
		got := fmt.Sprint(outcome.Keep)
		for _, p := range outcome.Proposals {
			got += " " + p.Name
		}
		if err != nil || got != want {
			t.Errorf("%q gives %s, want %s: %v", trace, got, want, err)
		}
	}
}

func TestBytecodeOfUsedSourcesIsNotProposed(t *testing.T) {
	large := "abcd\x03" + strings.Repeat(".", smallestProposal)
	fat := memory{"/lib/py/os.py": "os", "/lib/py/__pycache__/os.pyc": large, "/lib/py/unused/data": large}
	outcome, err := Original{Stage: stage(fat), Accesses: accesses("open /lib/py/os.py")}.Subtract()
	if err != nil || len(outcome.Proposals) != 1 || outcome.Proposals[0].Name != "/lib/py/unused" {
		t.Errorf("the proposals are %v (%v)", outcome.Proposals, err)
	}
}

func TestSettingsOutlastTheirLogins(t *testing.T) {
	const settings = "node-options=--no-warnings\n//a.example.com/:_authToken=${TOKEN}\n"
	for _, login := range []string{"", "//b.example.com/:_authToken=hush\n"} {
		_, small, _ := goneFrom(t, memory{"/app/.npmrc": login + settings}, Removal{}, "")
		if small["/app/.npmrc"] != settings {
			t.Errorf("with %q, the image has %q", login, small)
		}
	}
}

func TestTimesOfShrunkFiles(t *testing.T) {
	for _, fixed := range []bool{false, true} {
		layer := mustSelect(t, Request{Shrink: &Removal{Without: list(caches)}}, stage(workshop()),
			Target{FixedTimes: fixed})
		small, _ := made(t, workshop(), layer)
		if (small["/srv/__pycache__/timed.pyc"] == "") != fixed || small["/opt/__pycache__/hashed.pyc"] == "" {
			t.Errorf("with fixed times %v, the image has %v", fixed, slices.Sorted(maps.Keys(small)))
		}
		for _, p := range layer.Parts {
			if p.KeepsTimes != (p.Origin == "app" || !fixed && p.Origin != "C library") {
				t.Errorf("with fixed times %v, KeepsTimes of %s is %v", fixed, p.Origin, p.KeepsTimes)
			}
		}
	}
}

// The last steps of the stage write to /srv/app, and before that to /opt.
func TestUnchangedFilesComeFromEarlierSteps(t *testing.T) {
	files := debian.plus(memory{"/srv/app/a.js": "a", "/srv/app/node_modules/m/m.js": "m", "/opt/b": "b",
		"/data/c": "c"})
	for written, want := range map[string]string{
		"/srv/app/ /opt": "map[/data:2 /opt:1 /srv:0 /srv/app/node_modules:0]",
		"/srv/app/a.js":  "map[/data:1 /opt:1 /srv:0 /srv/app/node_modules:1]",
		"/lib/through":   "map[/data:0 /opt:0 /srv:0 /srv/app/node_modules:0]",
		"/":              "map[/data:0 /opt:0 /srv:0 /srv/app/node_modules:0]",
	} {
		from := stage(files)
		from.Written = slices.Collect(slices.Chunk(strings.Fields(written), 1))
		ages := map[string]int{}
		for _, p := range mustSelect(t, Request{Paths: list("/srv /opt /data")}, from, Target{}).Parts {
			for _, a := range p.Actions {
				if a.Kind == Copy {
					ages[a.Path] = a.Age
				}
			}
		}
		if got := fmt.Sprint(ages); got != want {
			t.Errorf("%s: %s", written, got)
		}
	}
}

func TestAdvice(t *testing.T) {
	huge := strings.Repeat("x", 30*smallestProposal)
	for want, fat := range map[string]memory{
		"compiler is removed":  workshop(),
		"saves nearly nothing": debian.plus(memory{"/app": huge}),
		"second stage":         debian.install("imagemagick", "Priority: optional", memory{"/usr/bin/convert": huge}),
		"A take block leaves":  debian.install("coreutils", "Essential: yes", memory{"/usr/bin/ls": huge}),
	} {
		outcome, err := Original{Stage: stage(fat)}.Subtract()
		if err != nil || !strings.Contains(strings.Join(outcome.Advice, " "), want) {
			t.Errorf("%q is missing in %q: %v", want, outcome.Advice, err)
		}
	}
}
