package take

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/images/minimal"
)

// extra is a word of the argument with.
type extra struct {
	name string
	// files are patterns of which one must match. pkg is the package that provides them.
	files, omit []string
	pkg         string
	// opened are further patterns of paths that an app can use with it.
	opened []string
	// more adds what isn't a copy of these files; it may be nil.
	more func(*selection, cause)
}

var extras = []extra{
	{name: Config, more: (*selection).config},
	{name: "certificates", files: minimal.Bundles, pkg: "ca-certificates", more: (*selection).authorities,
		opened: []string{"/**/ssl/{certs,cert.pem}", "/usr/share/ca-certificates"}},
	{name: "timezones", files: []string{zoneFiles}, pkg: "tzdata",
		omit: []string{"/**/share/zoneinfo/{right,posix,localtime}"}, more: (*selection).zones,
		opened: []string{"/**/share/zoneinfo"}},
	{name: "user", more: (*selection).imageUser},
	{name: "tmp", opened: []string{"/tmp"}, more: func(s *selection, _ cause) { s.tmp = true }},
	{name: "locale", files: []string{"/usr/lib/locale/C.{utf8,UTF-8}"}, pkg: "libc-bin"},
	{name: "charsets", files: []string{"/usr/{lib/*-linux-gnu*,lib64,lib}/gconv"}, pkg: "libc6"},
	{name: "links", more: (*selection).links},
	{name: "bytecode"}, // needs to run Python, so package images adds it
}

func extraNames() (names []string) {
	for _, e := range extras {
		names = append(names, e.name)
	}
	return names
}

func (s *selection) extras() {
	for _, e := range extras {
		if slices.Contains(s.request.With.List, e.name) {
			s.extra(e)
		}
	}
}

func (s *selection) extra(e extra) {
	c := cause{why: "with " + e.name, rank: data, at: s.request.With.At, omit: e.omit, optional: true}
	if e.files != nil && !s.addAll(e.files, c) {
		s.errorf(c.at, "Missing files of an extra", "%q needs %s, which isn't in %s. Install the package %s there, "+
			"or take the extra from another stage.", e.name, e.files[0], s.stage.Name, e.pkg)
		return
	}
	if e.more != nil {
		e.more(s, c)
	}
	s.link() // the later extras serve the libraries that this one brings
}

// links takes the other names of the taken programs.
func (s *selection) links(c cause) {
	for _, file := range s.otherNames() {
		s.add(file, c)
	}
}

// otherNames returns the links in PATH that lead to taken programs, and aren't taken.
func (s *selection) otherNames() (files []string) {
	for _, dir := range dirList(s.stage.Path) {
		for _, n := range s.entries(literal.Replace(dir) + "/*") {
			end := s.find(n.path)
			_, hasProgram := s.taken[end]
			if _, hasName := s.taken[n]; hasProgram && !hasName && end.Mode.IsRegular() {
				files = append(files, n.path)
			}
		}
	}
	return files
}

// locale keeps the stage's locale for programs that ask for one. Without it, Java before 18 and Ruby use ASCII for
// texts and for the names of files.
func (s *selection) locale(to Target) {
	asks := func(n *node) bool {
		return s.queued[n] && s.origins[n] != cLibrary && n.object().needed != nil && n.object().mentions("setlocale")
	}
	wanted := !to.HasLocale && slices.ContainsFunc(s.sorted(), asks)
	if s.request.KeepsConfig() {
		wanted = slices.Contains(s.request.With.List, "locale")
	} else if wanted {
		s.layer.Env = s.stage.Locale
	}
	for _, variable := range s.stage.Locale {
		_, name, _ := strings.Cut(variable, "=")
		language, _, hasCharset := strings.Cut(name, ".")
		c := cause{why: "locale " + name, rank: data, at: s.request.At, optional: true}
		if wanted && hasCharset && !s.addAll([]string{"/usr/lib/locale/" + literal.Replace(language) + ".*"}, c) {
			s.add("/usr/lib/locale/locale-archive", c)
		}
	}
}

// authorities puts the certificate authorities where each taken OpenSSL reads them.
func (s *selection) authorities(c cause) {
	s.credited = append(s.credited, "ca-certificates") // its installation generates the bundle
	bundle := minimal.Bundles[slices.IndexFunc(minimal.Bundles, func(p string) bool { return s.find(p) != nil })]
	s.shareAuthorities(bundle, c)
	for _, n := range s.sorted() {
		if !s.queued[n] || !strings.HasPrefix(n.object().soname, "libcrypto.") {
			continue
		}
		dir := minimal.OpenSSLDir(s.part(n, 0, n.Size))
		if dir == "" {
			continue
		}
		c.why = "with certificates, for " + n.path
		s.hashedAuthorities(path.Join(dir, "certs"), bundle, c)
		file := path.Join(dir, "cert.pem")
		if s.add(file, c) != nil || s.excluded(file) || s.target.find(file) != nil {
			continue
		}
		s.write(file, s.text(bundle), c.why)
	}
}

// hashedAuthorities takes the directory in which OpenSSL finds authorities by their hashes. Programs with
// a CApath, and HAProxy's @system-ca, read only that. It takes only the authorities of the image's bundle,
// because installations also put self-signed certificates and keys there.
func (s *selection) hashedAuthorities(dir, bundle string, c cause) {
	if s.excluded(bundle) || s.target.find(dir) != nil {
		return
	}
	trusted := s.text(bundle)
	own := cmp.Or(s.target.text(bundle), trusted)
	for _, name := range s.glob(dir + "/????????.[0-9]") {
		n := s.find(name)
		if n == nil || !n.Mode.IsRegular() {
			continue
		}
		// The stage's bundle is made of these files, and reading each would cost a request.
		packaged := own == trusted && strings.HasPrefix(n.path, "/usr/share/ca-certificates/")
		if (packaged || strings.Contains(own, s.content(n))) && s.reach(name, c) != nil {
			s.mark(n, c)
		}
	}
}

// zones takes the time zones of programs that have their own, such as those of conda. It also warns if
// the stage has a local time that the image doesn't get.
func (s *selection) zones(c cause) {
	for _, n := range s.sorted() {
		if !s.queued[n] {
			continue
		}
		if dir := ownZones(n); !s.walked[s.find(dir)] {
			s.add(dir, c)
		}
	}
	if _, taken := s.taken[s.entry(localTime)]; taken || s.excluded(localTime) || s.target.find(localTime) != nil {
		return
	}
	if zone := s.text(localTime); zone != "" && !isUTC(zone) {
		s.warnf(c.at, "Local time zone isn't taken", "%s sets a time zone in %s, but the image uses UTC unless "+
			"TZ is set. Add the file to paths, or to exclude.", localTime, s.stage.Name)
	}
}

// ownZones returns where the installation of a program or library may have time zones.
func ownZones(object *node) string { return path.Join(object.parent.path, "../share/zoneinfo") }

const localTime, zoneFiles = "/etc/localtime", "/usr/share/zoneinfo"

// isUTC reads the end of a zone's file, which has its rule in the form of TZ.
func isUTC(zone string) bool { return strings.HasSuffix(zone, "\nUTC0\n") }

// defaultID is the user and group of images that name no number.
const defaultID = "65532"

func (s *selection) imageUser(c cause) {
	s.layer.User = s.request.User()
	s.account(cmp.Or(s.user, defaultID), c.why)
}

// runtimeAccounts adds the users of the stage that a taken program may switch to. Daemons that start
// as root have the name in their settings or their code, so all users of the system are candidates.
func (s *selection) runtimeAccounts() {
	user, _, _ := strings.Cut(cmp.Or(s.user, s.layer.User, "root"), ":")
	if s.switchesUser && (user == "root" || user == "0") {
		s.accounts = append(s.accounts, systemUsers(s.text("/etc/passwd"))...)
	}
	for _, name := range s.accounts {
		_, copied := s.taken[s.find("/etc/passwd")]
		if !copied && record(s.text("/etc/passwd"), name) != nil {
			s.account(name, "has users that the programs run as")
		}
	}
}

// systemUsers returns the names in /etc/passwd that aren't people's. Source: Debian Policy, 9.2.2.
func systemUsers(table string) (names []string) {
	for line := range strings.Lines(table) {
		f := strings.Split(line, ":")
		if len(f) < 4 {
			continue
		}
		if id, err := strconv.Atoi(f[2]); err == nil && (id < 1000 || f[0] == "nobody") {
			names = append(names, f[0])
		}
	}
	return names
}

// account adds a user or user:group to /etc/passwd and /etc/group. A user of the stage keeps its
// numbers, so that it still owns its files.
func (s *selection) account(who, why string) {
	user, group, _ := strings.Cut(who, ":")
	account := record(s.text("/etc/passwd"), user)
	if account == nil {
		name, id := nameAndID(user)
		account = []string{name, "x", id, id}
	}
	group = cmp.Or(group, account[3])
	team := record(s.text("/etc/group"), group)
	if team == nil {
		name, id := nameAndID(group)
		team = []string{name, "x", id, ""}
	}
	add := func(file, root, key, line string) {
		kept := ""
		if s.request.KeepsConfig() {
			kept = s.text(file)
		}
		have := cmp.Or(strings.TrimSpace(cmp.Or(s.written[file].content, s.target.text(file), kept)), root) + "\n"
		if record(have, key) == nil {
			have += line + "\n"
		}
		s.write(file, have, cmp.Or(s.written[file].why, why))
	}
	add("/etc/passwd", "root:x:0:0:root:/root:/sbin/nologin", user,
		fmt.Sprintf("%s:x:%s:%s::/:/sbin/nologin", account[0], account[2], team[2]))
	add("/etc/group", "root:x:0:", group, fmt.Sprintf("%s:x:%s:", team[0], team[2]))
}

// nameAndID completes the name or number of a user or group.
func nameAndID(who string) (name, id string) {
	if strings.Trim(who, "0123456789") == "" {
		return "app", who
	}
	return who, defaultID
}

// record returns the fields of the line with this name or number in /etc/passwd or /etc/group.
func record(table, key string) []string {
	for line := range strings.Lines(table) {
		if f := strings.Split(strings.TrimSpace(line), ":"); len(f) >= 4 && (f[0] == key || f[2] == key) {
			return f
		}
	}
	return nil
}
