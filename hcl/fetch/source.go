package fetch

import (
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
)

// Source is the source of a module that is somewhere else.
type Source struct {
	Git bool   // a repository; else an archive
	URL string // as git and HTTP take it, with its credentials
	Sub string // directory within, slash-separated; "." is the top
	// Pin is the full id of a commit, or the SHA-256 digest of an archive. "" means that the
	// source isn't pinned: Fetch rejects it, because only Fetch can name the missing pin.
	Pin string
	Ref string // branch, tag or shortened id that was given instead of a commit
}

var (
	commit = regexp.MustCompile(`^([0-9a-f]{40}|[0-9a-f]{64})$`)
	// scp is the short form of an SSH address: git@host:path.
	scp     = lazy.Compile(`^[\w.][\w.-]*@[\w.][\w.-]*:[^:]`)
	hosted  = lazy.Compile(`^[\w-]+(\.[\w-]+)+/`)
	schemes = map[string]bool{"https": true, "http": true, "ssh": true, "git": true, "file": true}
	// confidential are pieces of the names of query arguments that carry secrets.
	confidential = lazy.Compile(`(?i)token|sig|key|secret|password|credential|auth`)
)

// Parse reads the source of a module that is neither a path nor part of the
// program; digest is what was given as sha256.
func Parse(text, digest string) (Source, diag.List) {
	rest, git := strings.CutPrefix(text, "git::")
	address, query, _ := strings.Cut(rest, "?")
	start := 0
	if i := strings.Index(address, "://"); i >= 0 {
		start = i + len("://")
	}
	s := Source{Git: git, Pin: digest, Sub: "."}
	if i := strings.Index(address[start:], "//"); i >= 0 {
		address, s.Sub = address[:start+i], path.Clean(strings.Trim(address[start+i:], "/"))
	}
	if !fs.ValidPath(s.Sub) {
		return s, unusable("The path after // must be a directory inside the repository or archive; this one is outside.")
	}
	u, err := url.Parse(address)
	valid := err == nil && schemes[u.Scheme] && u.Path != "" && (u.Host != "" || u.Scheme == "file")
	args, qerr := url.ParseQuery(query)
	switch {
	case git && !valid && !scp.MatchString(address):
		return s, unusable("Write the URL of a repository after git:: (https, ssh, http, git or file), or user@host:path.")
	case git && digest != "":
		return s, unusable("A git repository is pinned by the id of a commit, ?ref=COMMIT; sha256 is for archives.")
	case git && strings.Contains(query, "//"):
		return s, unusable("Write the directory before the arguments: git::URL//DIR?ref=COMMIT.")
	case git:
		s.URL = address
		for name := range args {
			if name != "ref" {
				return s, unusable("Unknown argument %q: a git repository has only ref, the commit id.", name)
			}
		}
		if ref := args.Get("ref"); commit.MatchString(strings.ToLower(ref)) {
			s.Pin = strings.ToLower(ref)
		} else {
			s.Ref = ref
		}
		return s, nil
	case valid && strings.HasSuffix(u.Path, ".git"), valid && (u.Scheme == "ssh" || u.Scheme == "git"), scp.MatchString(address):
		return s, unusable("Write git:: before the URL of a git repository, and the commit id after it: git::URL?ref=COMMIT.")
	case !valid || !strings.HasPrefix(u.Scheme, "http"):
		hint := ""
		if hosted.MatchString(text) {
			hint = fmt.Sprintf(" Did you mean %q?", "git::https://"+text)
		}
		return s, unusable("Unknown kind of source %q. Use a path that starts with ./ or ../ (relative to this module), clusterform://NAME (a module shipped with clusterform), git::URL?ref=COMMIT (a git repository) or https://HOST/FILE (an archive, with its digest in sha256).%s", text, hint)
	case qerr == nil && args.Has("checksum"):
		return s, unusable("The digest of an archive is a separate argument, not part of source: sha256 = \"...\".")
	}
	if s.URL = address; query != "" {
		s.URL += "?" + query
	}
	return s, nil
}

func unusable(format string, args ...any) diag.List {
	return diag.Errorf(diag.Range{}, "Unusable module source", format, args...)
}

// Secrets are the credentials in the source of a module, whatever else is wrong
// with it.
func Secrets(text string) []secret.Text {
	var raw []string
	address, query, _ := strings.Cut(text, "?")
	if _, rest, ok := strings.Cut(address, "://"); ok {
		authority, _, _ := strings.Cut(rest, "/")
		if i := strings.LastIndex(authority, "@"); i >= 0 {
			user, password, ok := strings.Cut(authority[:i], ":")
			switch {
			case ok:
				raw = append(raw, password)
			case strings.Contains(address, "http"): // a token; with SSH it is a mere name
				raw = append(raw, user)
			}
		}
	}
	for arg := range strings.SplitSeq(query, "&") {
		if name, value, _ := strings.Cut(arg, "="); confidential.MatchString(name) {
			raw = append(raw, value)
		}
	}
	var out []secret.Text
	for _, r := range raw {
		out = append(out, secret.New(r))
		if plain, err := url.QueryUnescape(r); err == nil && plain != r {
			out = append(out, secret.New(plain))
		}
	}
	return out
}

// String is the source without credentials, arguments and directory.
func (s Source) String() string {
	u, err := url.Parse(s.URL)
	if err != nil || u.Scheme == "" {
		return s.URL
	}
	if u.RawQuery = ""; u.Scheme == "ssh" && u.User != nil {
		u.User = url.User(u.User.Username())
	} else {
		u.User = nil
	}
	return u.String()
}

// name tells the content apart from that of other versions.
func (s Source) name() string { return s.String() + "@" + s.Pin[:12] }
