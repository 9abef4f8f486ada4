package steps

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// unitsHost answers systemctl show with a block for each unit that is asked for, from the
// file of its name; others are not found.
func unitsHost(t *testing.T, units map[string]string) *fakeHost {
	h := newFakeHost(t, map[string]string{"systemctl": `[ "$1" != is-enabled ] || { cat "$ROOT/enabled/$3"; exit 0; }
while [ "$1" != -- ]; do shift; done
shift
for u; do
  if [ -e "$ROOT/units/$u" ]; then cat "$ROOT/units/$u"; else printf 'Id=%s\nNames=%s\nLoadState=not-found\nActiveState=inactive\nUnitFileState=\n' "$u" "$u"; fi
  echo
done`})
	h.env = append(h.env, "ROOT="+h.root)
	h.write(t, "run/systemd/system/x", "", 0o644)
	for n, text := range units {
		h.write(t, "units/"+n, text, 0o644)
	}
	return h
}

// A timer has no MainPID: the process of the service after it is its own.
func TestProcessesAfterATimer(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := unitsHost(t, map[string]string{
			"clean.timer": "Id=clean.timer\nNames=clean.timer\nLoadState=loaded\nActiveState=active\nSubState=waiting\nUnitFileState=static\n",
			"off.service": "MainPID=0\nId=off.service\nNames=off.service\nLoadState=loaded\nActiveState=inactive\nUnitFileState=disabled\n",
			"app.service": "MainPID=" + strconv.Itoa(os.Getpid()) + "\nId=app.service\nNames=app.service\nLoadState=loaded\nActiveState=active\nUnitFileState=static\n",
		})
		facts := h.ask(t, sh, Service{"clean.timer"}, Process{Service: "off"}, Process{Service: "clean.timer"},
			Process{Service: "app"})
		for n, want := range map[string]int{"clean.timer": 0, "off": 0, "app": os.Getpid()} {
			if p, ok := (Process{Service: n}).In(facts); !ok || p.PID != want || (len(p.Args) > 0) != (want != 0) {
				t.Errorf("%s: %+v", n, p)
			}
		}
	})
}

// An alias is the unit that it stands for, also while that is disabled: then only the
// file of the unit knows the alias.
func TestAliasOfAUnit(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		const log = "Id=rlog.service\nNames=rlog.service ALIAS\nLoadState=loaded\nActiveState=active\nUnitFileState=enabled\n"
		linked := strings.Replace(log, "ALIAS", "log.service", 1)
		h := unitsHost(t, map[string]string{"log.service": linked, "rlog.service": linked})
		ask := func(name string) ServiceFact {
			f, _ := Service{name}.In(h.ask(t, sh, Service{"other"}, Service{name}))
			return f
		}
		if f := ask("log"); f.Unit != "rlog" || !f.Running() {
			t.Errorf("while it is enabled: %+v", f)
		}
		h = unitsHost(t, map[string]string{"rlog.service": strings.Replace(log, " ALIAS", "", 1)})
		h.write(t, "usr/lib/systemd/system/rlog.service", "[Install]\nWantedBy=multi-user.target\nAlias=x.service log.service\n", 0o644)
		if f := ask("log"); f.Unit != "rlog" || !f.Running() {
			t.Errorf("while it is disabled: %+v", f)
		}
		if f := ask("none"); f.Unit != "none" || f.Loaded {
			t.Errorf("a unit that is not there: %+v", f)
		}
	})
}

// A unit starts at boot when the links are there that its [Install] section asks for.
func TestUnitStartsAtBoot(t *testing.T) {
	for _, c := range []struct {
		name, state, install string
		links                []string
		also                 string // what systemctl says of a.socket
		on, linked           bool
		unlinked             []string
	}{
		{"as it asks", "enabled", "WantedBy=multi-user.target", []string{"etc/systemd/system/multi-user.target.wants"}, "", true, true, nil},
		{"linked by its package", "enabled", "RequiredBy=a.target", []string{"usr/lib/systemd/system/a.target.requires"}, "", true, true, nil},
		{"it asks for another target now", "enabled", "WantedBy=graphical.target", []string{"etc/systemd/system/multi-user.target.wants"}, "", false, true, []string{"graphical.target"}},
		{"it asks for one more", "enabled", "WantedBy = a.target b.target", []string{"etc/systemd/system/a.target.wants"}, "", false, true, []string{"b.target"}},
		{"a specifier is left to systemd", "enabled", "WantedBy=%i.target", nil, "", true, true, nil},
		{"an alias alone", "enabled", "Alias=b.service", nil, "", true, true, nil},
		{"until the next boot", "enabled-runtime", "WantedBy=multi-user.target", nil, "", false, false, []string{"multi-user.target"}},
		{"through a socket", "indirect", "Also=a.socket", nil, "enabled", true, true, nil},
		{"through a socket that is off", "indirect", "Also=a.socket", nil, "disabled", false, false, nil},
		{"an instance of another name", "indirect", "DefaultInstance=b", nil, "", true, false, nil},
		{"nothing to ask for", "static", "", nil, "", true, false, nil},
		{"disabled", "disabled", "WantedBy=multi-user.target", nil, "", false, false, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			eachShell(t, func(t *testing.T, sh []string) {
				h := unitsHost(t, map[string]string{"a.service": "Id=a.service\nNames=a.service\nLoadState=loaded\nActiveState=inactive\n" +
					"FragmentPath=/etc/systemd/system/a.service\nDropInPaths=/etc/systemd/system/a.service.d/x.conf\nUnitFileState=" + c.state + "\n"})
				h.write(t, "etc/systemd/system/a.service", "[Unit]\nWants=b.service\n[Install]\n"+c.install+"\n", 0o644)
				h.write(t, "enabled/a.socket", c.also+"\n", 0o644)
				for _, dir := range c.links {
					h.write(t, dir+"/x", "", 0o644)
					if err := os.Symlink("/etc/systemd/system/a.service", h.root+"/"+dir+"/a.service"); err != nil {
						t.Fatal(err)
					}
				}
				f, _ := Service{"a"}.In(h.ask(t, sh, Service{"a"}))
				if f.On() != c.on || f.Linked() != c.linked || !slices.Equal(f.Unlinked, c.unlinked) {
					t.Errorf("%+v", f)
				}
			})
		})
	}
}

// The host's own unit files and drop-ins have a time. Those of packages, of generators,
// and those for all services do not make one process out of date.
func TestTimesOfUnitFiles(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := unitsHost(t, map[string]string{
			"a.service": "Id=a.service\nNames=a.service\nLoadState=loaded\nFragmentPath=/usr/lib/systemd/system/a.service\nSourcePath=/run/a\n" +
				"DropInPaths=/etc/systemd/system/service.d/all.conf /etc/systemd/system/a.service.d/x.conf /etc/systemd/system/a.service.d/gone.conf\nUnitFileState=static\n",
			"b.service": "Id=b.service\nNames=b.service\nLoadState=loaded\nFragmentPath=/etc/systemd/system/b.service\nUnitFileState=static\n",
		})
		at := time.Date(2024, 1, 2, 3, 4, 5, 678900000, time.UTC)
		for _, p := range []string{"usr/lib/systemd/system/a.service", "run/a", "etc/systemd/system/service.d/all.conf", "etc/systemd/system/a.service.d/x.conf", "etc/systemd/system/b.service"} {
			h.write(t, p, "[Service]\n", 0o644)
			if err := os.Chtimes(h.root+"/"+p, at, at); err != nil {
				t.Fatal(err)
			}
		}
		h.write(t, "units/c.service", "Id=c.service\nNames=c.service\nLoadState=loaded\nFragmentPath=/etc/systemd/system/c.service\nUnitFileState=static\n", 0o644)
		h.write(t, "etc/systemd/system/c.service", "[Service]\n", 0o644)
		if err := os.Chtimes(h.root+"/etc/systemd/system/c.service", at, time.Now().Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
		facts := h.ask(t, sh, Service{"a"}, Service{"b"}, Service{"c"})
		if f, _ := (Service{"c"}).In(facts); len(f.Files) != 1 || f.Files[0].ModTime.After(time.Now()) {
			t.Errorf("a file of the future: %+v", f.Files)
		}
		for n, p := range map[string]string{"a": "/etc/systemd/system/a.service.d/x.conf", "b": "/etc/systemd/system/b.service"} {
			if f, _ := (Service{n}).In(facts); !reflect.DeepEqual(f.Files, []UnitFile{{Path: p, ModTime: at}}) {
				t.Errorf("%s: %+v", n, f.Files)
			}
		}
	})
}

// A job of upstart has its own file, but where enabling it changes that.
func TestTimesOfJobs(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		for version, files := range map[string]int{"1.12.1": 1, "0.6.5": 0} {
			h := newFakeHost(t, map[string]string{"initctl": `case $1 in version) echo "init (upstart ` + version + `)" ;; *) echo "$2 stop/waiting" ;; esac`})
			h.write(t, "etc/init/a.conf", "start on runlevel [2345]\n", 0o644)
			if f, _ := (Service{"a"}).In(h.ask(t, sh, Service{"a"})); !f.Loaded || len(f.Files) != files {
				t.Errorf("upstart %s: %+v", version, f)
			}
		}
	})
}

// The functions of all files travel together, so that no two may have one name.
func TestLibraryHasEachFunctionOnce(t *testing.T) {
	seen := map[string]string{}
	files, err := libFS.ReadDir("lib")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		text, err := libFS.ReadFile("lib/" + f.Name())
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?m)^(cf_\w+)\(\)`).FindAllStringSubmatch(string(text), -1) {
			if seen[m[1]] != "" {
				t.Errorf("%s is in lib/%s and in lib/%s", m[1], seen[m[1]], f.Name())
			}
			seen[m[1]] = f.Name()
		}
	}
}
