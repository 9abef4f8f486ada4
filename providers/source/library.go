package source

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/kit/distro"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// UsualLibrary is where most packages of Mesos have libmesos.
const UsualLibrary = "/usr/lib/libmesos.so"

// Bindings says whether programs in Java can use a libmesos. The values are what AskLibrary prints.
type Bindings string

const (
	Unread      Bindings = ""
	NoFile      Bindings = "absent"
	NoObject    Bindings = "other" // the file isn't a shared object, so nothing can be said about it
	WithJava    Bindings = "java"
	WithoutJava Bindings = "native"
)

// javaSymbol is the function with which a scheduler in Java starts
// (src/java/jni/org_apache_mesos_MesosSchedulerDriver.cpp).
const javaSymbol = "Java_org_apache_mesos_MesosSchedulerDriver_initialize"

const elfMagic = "\x7fELF"

const libraryText = `library=%s
if [ ! -e "$library" ]; then echo absent
elif [ "$(head -c 4 "$library" | tr -cd A-Z)" != ELF ]; then echo other
else
  LC_ALL=C grep -q -F ` + javaSymbol + ` "$library"
  case $? in 0) echo java ;; 1) echo native ;; esac
fi`

// AskLibrary asks a host for the Bindings of the libmesos at a path.
func AskLibrary(file string) steps.Output {
	return steps.Output{Script: fmt.Sprintf(libraryText, steps.Quote(file))}
}

// BindingsOn reads the answer to AskLibrary.
func BindingsOn(f plan.Facts, file string) Bindings {
	answer, _ := AskLibrary(file).In(f)
	return Bindings(bytes.TrimSpace(answer.Stdout))
}

// Library is what is known of the libmesos of a source before a host has it.
type Library struct {
	Path     string // on a host
	Bindings Bindings
	// Why is a sentence with the reason for WithoutJava. Likely says that an installed one may differ.
	Why    string
	Likely bool
}

// LibraryPath is where a host has the libmesos of s, which may be nil.
func (s *Source) LibraryPath() string {
	switch {
	case s == nil:
	case s.Bare():
		return s.Prefix + "/lib/libmesos.so"
	case s.Family == Apache: // support/packaging/centos/mesos.spec
		return "/usr/lib64/libmesos.so"
	}
	return UsualLibrary
}

// Library describes the libmesos of a declared version of Mesos from s, which may be nil. What a build
// has depends on the host; sys is zero if that isn't known.
func (s *Source) Library(declared string, sys steps.SystemFact) Library {
	l := Library{Path: s.LibraryPath()}
	switch {
	case s == nil:
	case s.Kind == Installed:
		return l
	case s.Kind == FromSource:
		return s.built.Build.library(l.Path, sys)
	case s.packed != nil:
		l = s.packed()
	}
	if l.Bindings == WithJava || l.Bindings == WithoutJava {
		return l
	}
	if v := s.ClusterD(declared); v != nil && release.WithoutJava.In(v) {
		known, _ := release.OfClusterD(v)
		l.Bindings, l.Why, l.Likely = WithoutJava, release.Name(v)+" is built without them.", known == ""
	}
	return l
}

// ClusterD returns the version of the programs from s if they are ClusterD's, and nil otherwise. s may
// be nil.
func (s *Source) ClusterD(declared string) *version.Version {
	r := release.ClusterDRelease(declared)
	if s != nil {
		r = cmp.Or(release.ClusterDRelease(s.FileVersion), release.ClusterDRelease(s.Version), r)
	}
	if r == "" && (s == nil || s.Family != ClusterD) {
		return nil
	}
	return release.ClusterD(r)
}

// library judges a build by the arguments of configure, of which the last one counts.
func (s Build) library(file string, sys steps.SystemFact) Library {
	l := Library{Path: file}
	switch row, _ := distro.Of(sys); {
	case s.Script != "":
	case slices.Index(s.Configure, "--disable-java") > slices.Index(s.Configure, "--enable-java"):
		l.Bindings, l.Why = WithoutJava, "The build is configured with --disable-java."
	case s.Packages == nil && slices.Contains(row.Configure, "--disable-java") &&
		!slices.Contains(s.Configure, "--enable-java"):
		l.Bindings, l.Why = WithoutJava, "A build on "+row.Name+" has none, because JDK 8 is missing there."
	}
	return l
}

// readLibrary looks at the libmesos in the local file. It is Unread if the file has an unknown format.
func (s *Source) readLibrary() Library {
	l := Library{Path: s.LibraryPath()}
	question := fmt.Sprintf("%s in %q below %q without %d", javaSymbol, l.Path, s.Prefix, s.Strip)
	if l.Bindings, _ = remembered(s.Upload, question, s.readBindings); l.Bindings == WithoutJava {
		l.Why = fmt.Sprintf("The libmesos in %s has none.", path.Base(s.Upload.Local))
	}
	return l
}

func (s *Source) readBindings() (Bindings, error) {
	l := Library{Path: s.LibraryPath(), Bindings: NoFile}
	links, found := map[string]string{}, map[string]Bindings{} // by path on a host
	err := linux.WalkPacked(s.Upload.Local, func(f linux.PackedFile) bool {
		switch at := s.unpackedAt(f.Name); {
		case !strings.HasPrefix(path.Base(at), "libmesos") || !strings.Contains(path.Base(at), ".so"):
			return true
		case path.IsAbs(f.Link):
			links[at] = f.Link
		case f.Link != "":
			links[at] = path.Join(path.Dir(at), f.Link)
		default:
			found[at] = bindingsOf(f)
		}
		target := l.Path
		for range len(links) {
			target = cmp.Or(links[target], target)
		}
		if l.Bindings = found[target]; target == l.Path && l.Bindings == Unread {
			l.Bindings = NoFile
		}
		return l.Bindings == Unread || l.Bindings == NoFile
	})
	if err != nil {
		return Unread, err
	}
	return l.Bindings, nil
}

// unpackedAt returns the path on a host of an entry of the local file. tar counts "." when it strips.
func (s *Source) unpackedAt(name string) string {
	parts := strings.Split(name, "/")
	return path.Join("/", s.Prefix, path.Join(parts[min(s.Strip, len(parts)):]...))
}

// bindingsOf reads a library until it finds javaSymbol.
func bindingsOf(r io.Reader) Bindings {
	window := make([]byte, 1<<20)
	n, err := io.ReadFull(r, window)
	if !bytes.HasPrefix(window[:n], []byte(elfMagic)) {
		return NoObject
	}
	for !bytes.Contains(window[:n], []byte(javaSymbol)) {
		if err != nil {
			return WithoutJava
		}
		kept := copy(window, window[n-len(javaSymbol):]) // the symbol may lie across two reads
		n, err = io.ReadFull(r, window[kept:])
		n += kept
	}
	return WithJava
}

// Unpacked returns a package file as an archive below a prefix of its own, where it doesn't collide with
// another package of Mesos.
func (s *Source) Unpacked() linux.Archive {
	a := s.archive()
	a.Dir = "/opt/libmesos-" + strings.Trim(notInPaths.ReplaceAllString(s.label(), "-"), "-")
	return a
}

// label is the address of the block without its type.
func (s *Source) label() string { return strings.Replace(string(s.Addr), "package_source.", "", 1) }

var notInPaths = lazy.Compile(`[^A-Za-z0-9_]+`)

// LibraryOnce returns the resource that brings the libmesos of s to a lane. bring makes it, for the first
// block that asks.
func (s *Source) LibraryOnce(lane string, bring func() *plan.Resource) *plan.Resource {
	if s.libraries == nil {
		s.libraries = map[string]*plan.Resource{}
	}
	if s.libraries[lane] == nil {
		s.libraries[lane] = bring()
	}
	return s.libraries[lane]
}
