package images

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/buildkit/client/llb"

	"github.com/clusterform/clusterform/plan/diag"
)

// noShell is the shell of accounts that nobody logs in to.
const noShell = "/sbin/nologin"

// numbered returns the user as uid:gid if a step of the stage creates it, and unchanged otherwise.
func (s *Stage) numbered(user string) string {
	for _, st := range s.Steps {
		if st.Copy != nil && st.Copy.Account != nil && st.Copy.Account.Name == user && st.Copy.Account.UID != nil {
			return fmt.Sprintf("%d:%d", *st.Copy.Account.UID, st.Copy.Account.GID)
		}
	}
	return user
}

// account adds a user and its groups to the stage. It reads the files and writes them as a whole,
// so the image needs no program such as useradd.
func (g *Graph) account(st *Step, b *built, opts []llb.ConstraintsOpt) error {
	a := st.Copy.Account
	users, err := g.table(b, "/etc/passwd", "root:x:0:0:root:/root:"+noShell)
	if err != nil {
		return err
	}
	groups, err := g.table(b, "/etc/group", "root:x:0:")
	if err != nil {
		return err
	}
	gid := strconv.Itoa(a.GID)
	if a.UID == nil || !slices.ContainsFunc(groups, func(line string) bool { return field(line, 2) == gid }) {
		groups = with(groups, a.Name, a.Name+":x:"+gid+":")
	}
	file := mkdir(nil, "/etc")
	if a.UID != nil {
		home, shell := cmp.Or(a.Home, "/"), cmp.Or(a.Shell, noShell)
		users = with(users, a.Name, fmt.Sprintf("%s:x:%d:%d::%s:%s", a.Name, *a.UID, a.GID, home, shell))
		for _, name := range a.Groups {
			i := slices.IndexFunc(groups, func(line string) bool { return field(line, 0) == name })
			if i < 0 {
				return diag.Errorf(st.At, "Unknown group", "/etc/group has no group %q at this step. Create it first, with an account block that has a gid and no uid.", name)
			}
			if members := field(groups[i], 3); members == "" {
				groups[i] += a.Name
			} else if !slices.Contains(strings.Split(members, ","), a.Name) {
				groups[i] += "," + a.Name
			}
		}
		file = file.Mkfile("/etc/passwd", 0o644, []byte(strings.Join(users, "\n")+"\n"), llb.WithCreatedTime(fileTime))
	}
	file = file.Mkfile("/etc/group", 0o644, []byte(strings.Join(groups, "\n")+"\n"), llb.WithCreatedTime(fileTime))
	b.state = b.state.File(file, opts...)
	if a.Home != "" {
		b.state = b.state.File(owned(a.Home, 0o755, fmt.Sprintf("%d:%d", *a.UID, a.GID)), opts...)
	}
	return nil
}

// table returns the lines of a file such as /etc/passwd, or only first if there are none.
func (g *Graph) table(b *built, file, first string) ([]string, error) {
	if g.Read == nil {
		return []string{first}, nil
	}
	text, err := g.Read(b.state, b.platform, file)
	if err != nil {
		return nil, err
	}
	if lines := strings.Trim(string(text), "\n"); lines != "" {
		return strings.Split(lines, "\n"), nil
	}
	return []string{first}, nil
}

// with puts a line in the place of the one with this name, or at the end.
func with(lines []string, name, line string) []string {
	if i := slices.IndexFunc(lines, func(l string) bool { return field(l, 0) == name }); i >= 0 {
		lines[i] = line
		return lines
	}
	return append(lines, line)
}

func field(line string, n int) string {
	if f := strings.Split(line, ":"); n < len(f) {
		return f[n]
	}
	return ""
}

// owned makes a directory with exactly this mode and owner, even if the directory exists already.
// Missing parents belong to root. It copies an empty directory, because only a copy changes the
// mode and owner of an existing one.
func owned(dir string, mode fs.FileMode, owner string) *llb.FileAction {
	from := llb.Scratch().File(mkdir(nil, path.Join("/made", path.Base(dir))),
		llb.WithCustomName("make an empty directory"))
	above := path.Dir(dir)
	return mkdir(nil, above).
		Copy(from, "/made", above, &llb.CopyInfo{CopyDirContentsOnly: true, Mode: &llb.ChmodOpt{Mode: mode}, CreatedTime: &fileTime}, chown(owner))
}

// mkdir adds the making of a directory and its parents to an action, which may be nil.
func mkdir(a *llb.FileAction, dir string) *llb.FileAction {
	return a.Mkdir(dir, 0o755, llb.WithParents(true), llb.WithCreatedTime(fileTime))
}
