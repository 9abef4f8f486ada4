package apt

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/clusterform/clusterform/plan/lazy"
)

// State is what apt's choices on a host depend on, besides its repositories.
type State struct {
	Status      string // the installed packages, as in dpkg's status file
	Preferences string // as in apt_preferences(5)
}

// StatusScript and PreferencesScript print the two parts of a host's State. APT::Default-Release
// is a pin with the priority 990.
const (
	StatusScript = `grep -iE '^$|^(Package|Status|Version|Architecture|Multi-Arch|Essential|Priority|Source|` +
		`Pre-Depends|Depends|Provides|Breaks|Conflicts|Replaces):' /var/lib/dpkg/status 2>/dev/null || :`
	PreferencesScript = `release=; eval "$(apt-config shell release APT::Default-Release 2>/dev/null)"
[ -z "$release" ] || printf 'Package: *\nPin: release %s\nPin-Priority: 990\n\n' "$release"
for f in /etc/apt/preferences /etc/apt/preferences.d/*; do
  case ${f##*/} in *[!A-Za-z0-9_.-]*) continue ;; *.pref) ;; *.*) continue ;; esac
  if [ -f "$f" ]; then cat "$f"; printf '\n\n'; fi
done`
)

// IsPreferences reports whether apt reads pins from the file at a path.
var IsPreferences = regexp.MustCompile(`^/etc/apt/preferences(\.d/([\w-]+|[\w.-]+\.pref))?$`).MatchString

// Request is one run of apt-get install.
type Request struct {
	State
	Install []string // its arguments
}

// Answer is what apt would download for a Request, or why it can't install the packages.
type Answer struct {
	Packages []*Package
	Problem  string
}

// Resolve asks apt which packages it would download. local are the packages in files that requests
// name. run runs a POSIX shell script on any machine with apt, and returns its output. The script
// works in a temporary directory, and uses neither the network nor the settings of that machine.
func (c *Catalog) Resolve(requests []Request, local []*Package,
	run func(script string) (string, error)) ([]Answer, error) {
	all := slices.Concat(local, c.all)
	files, states, calls := c.lists(all, local), []State{}, ""
	for _, r := range requests {
		i := slices.Index(states, r.State)
		if i < 0 {
			i, states = len(states), append(states, r.State)
			files[fmt.Sprint("status", i)] = bytes.NewBufferString(r.Status)
			files[fmt.Sprint("preferences", i)] = bytes.NewBufferString(r.Preferences)
		}
		calls += fmt.Sprintf("ask %d %s\n", i, shellescape.QuoteCommand(r.Install))
	}
	out, err := run(fmt.Sprintf(script, packed(files), c.Arch, calls))
	if err != nil {
		return nil, err
	}
	ends := answerEnd.FindAllStringSubmatch(out, -1)
	if len(ends) != len(requests) {
		return nil, errors.New("apt didn't answer: " + strings.TrimSpace(out))
	}
	answers := make([]Answer, len(requests))
	for i, text := range answerEnd.Split(out, -1)[:len(requests)] {
		if ends[i][1] != "0" {
			answers[i].Problem = reason(text)
			continue
		}
		for _, m := range download.FindAllStringSubmatch(text, -1) {
			if n, err := strconv.Atoi(m[1]); err == nil && n >= len(local) && n < len(all) {
				answers[i].Packages = append(answers[i].Packages, all[n])
			}
		}
	}
	return answers, nil
}

// script has the same options as cf_apt in steps/lib, as far as they decide what is installed.
const script = `dir=$(mktemp -d) && cd "$dir" || exit
trap 'rm -rf "$dir"' EXIT
mkdir -p lists/partial var/cache/apt/archives/partial etc/apt/apt.conf.d etc/apt/preferences.d etc/apt/sources.list.d
base64 -d <<'END' | tar -xzmf - || exit
%s
END
printf 'Dir "%%s/"; Dir::State::lists "%%s/lists";\n' "$dir" "$dir" >apt.conf
ask() {
  state=$1
  shift
  APT_CONFIG=$dir/apt.conf LC_ALL=C apt-get -q -y --print-uris -o Debug::NoLocking=1 \
    -o APT::Architecture=%[2]s -o APT::Architectures=%[2]s -o APT::Install-Recommends=false \
    -o APT::Get::Always-Include-Phased-Updates=true -o APT::Get::AllowUnauthenticated=true \
    -o Dir::State::status="$dir/status$state" -o Dir::Etc::preferences="$dir/preferences$state" \
    --allow-downgrades --allow-change-held-packages install -- "$@" 2>&1 </dev/null
  echo "=== $?"
}
%s`

var (
	answerEnd = regexp.MustCompile(`(?m)^=== (\d+)$`)
	download  = lazy.Compile(`(?m)^'[^']*/(\d+)\.deb' `)
	complaint = lazy.Compile(`(?m)^(E: .*| +\S* *:? *(Pre)?(Depends|Breaks|Conflicts): .*)$`)
)

// reason returns the lines of apt's output that say why it failed.
func reason(output string) string {
	if lines := complaint.FindAllString(output, -1); lines != nil {
		return strings.Join(lines, "\n")
	}
	return strings.TrimSpace(output)
}

// lists returns the sources and lists of a host that has these packages, by their paths below apt's
// directory. The file of each package is named by its index. Repositories keep only what pins can
// name: the host, the component and the fields of the release file.
func (c *Catalog) lists(all, local []*Package) map[string]*bytes.Buffer {
	sources := &bytes.Buffer{}
	files, texts := map[string]*bytes.Buffer{"etc/apt/sources.list": sources}, map[*list]*bytes.Buffer{}
	name, inFiles := strings.NewReplacer("/", "_", "_", "%5f").Replace, map[string]bool{}
	for _, p := range local {
		for _, provided := range append(names(p.relations["provides"]), p.Name) {
			inFiles[provided] = true
		}
	}
	for i, p := range all {
		if texts[p.list] == nil {
			l := list{host: "files", component: "main"}
			if p.list != nil {
				l = *p.list
			}
			uri, release := fmt.Sprintf("%s/%d", l.host, len(texts)), &bytes.Buffer{}
			fmt.Fprintf(sources, "deb [trusted=yes] http://%s all %s\n", uri, l.component)
			release.WriteString("Description: list\n") // apt refuses an empty file
			writeFields(release, l.release, releaseFields)
			texts[p.list] = &bytes.Buffer{}
			files["lists/"+name(uri+"/dists/all/Release")] = release
			files["lists/"+name(uri+"/dists/all/"+l.component+"/binary-"+c.Arch+"/Packages")] = texts[p.list]
		}
		fields, text := p.relations, texts[p.list]
		if c.Partial {
			fields = c.withoutMissing(fields, inFiles)
		}
		fmt.Fprintf(text, "Package: %s\nVersion: %s\nFilename: %d.deb\nSize: %d\n",
			p.Name, p.Version, i, max(p.Size, 1))
		writeFields(text, fields, relationFields)
		text.WriteByte('\n')
	}
	return files
}

func writeFields(to *bytes.Buffer, fields map[string]string, which []string) {
	for _, name := range which {
		if fields[name] != "" {
			to.WriteString(name + ": " + strings.ReplaceAll(fields[name], "\n", "\n ") + "\n")
		}
	}
}

// withoutMissing returns the fields of a package without the dependencies that only a repository
// outside the catalog can satisfy.
func (c *Catalog) withoutMissing(fields map[string]string, inFiles map[string]bool) map[string]string {
	known := func(name string) bool { return c.named[name] != nil || c.providers[name] != nil || inFiles[name] }
	fields = maps.Clone(fields)
	for _, name := range []string{"pre-depends", "depends"} {
		fields[name] = strings.Join(slices.DeleteFunc(strings.Split(fields[name], ","), func(choice string) bool {
			return !slices.ContainsFunc(names(choice), known)
		}), ",")
	}
	return fields
}

// packed returns files as a compressed tar archive in base64. Writes to memory can't fail.
func packed(files map[string]*bytes.Buffer) string {
	var archive bytes.Buffer
	z, _ := gzip.NewWriterLevel(&archive, gzip.BestSpeed)
	w := tar.NewWriter(z)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		_ = w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(files[name].Len())})
		_, _ = w.Write(files[name].Bytes())
	}
	_, _ = w.Close(), z.Close()
	var lines []string
	for part := range slices.Chunk(archive.Bytes(), 3<<10) {
		lines = append(lines, base64.StdEncoding.EncodeToString(part))
	}
	return strings.Join(lines, "\n")
}
