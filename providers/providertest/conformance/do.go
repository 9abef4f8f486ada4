package conformance

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	goversion "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// errKilled ends a run that the test kills.
var errKilled = errors.New("the run was killed")

// Do carries one operation out.
func (h *Host) Do(op plan.Operation) error {
	if h.killAt == 0 {
		return errKilled
	}
	h.killAt--
	if h.twice {
		if err := h.do(op); err != nil {
			return err
		}
	}
	h.Done = append(h.Done, op.Describe())
	return h.do(op)
}

func (h *Host) do(op plan.Operation) error {
	h.Now = h.Now.Add(1e9)
	h.keep(op)
	switch o := op.(type) {
	case steps.Expander:
		parts, err := o.Expand()
		for _, p := range parts {
			if err == nil {
				h.Now = h.Now.Add(-time.Second) // together, they take one second
				err = h.do(p)
			}
		}
		return err
	case steps.WriteFile:
		n := Node{Kind: steps.Regular, Content: string(o.Content), Mode: uint32(o.Mode)}
		switch {
		case o.Content == nil && o.Secret.IsSet():
			n.Content = o.Secret.Reveal()
		case o.Content == nil && o.Upload != nil:
			n.Digest, n.Size = o.Upload.Digest, o.Upload.Size
			n.Content = string(steps.Inlined(o).(steps.WriteFile).Content)
		}
		if old := h.Files[o.Path]; o.KeepsPrivate && old.Kind == steps.Regular && old.Mode&0o004 == 0 {
			n.Mode, o.Owner, o.Group = old.Mode, old.Owner, old.Group
		}
		return h.put(o.Path, n, o.Owner, o.Group)
	case steps.Fetch:
		return h.put(o.Path, Node{Kind: steps.Regular, Digest: o.Digest, Mode: uint32(o.Mode)}, "", "")
	case steps.Relay:
		return fmt.Errorf("no host has %s", o.From)
	case steps.Restore:
		return h.restore(o)
	case steps.MakeLink:
		return h.put(o.Path, Node{Kind: steps.Symlink, Target: o.Target, Mode: 0o777}, "", "")
	case steps.SetMeta:
		return h.setMeta(o)
	case steps.Copy:
		return h.copy(o)
	case steps.CopyAll:
		if _, there := h.Files[o.To]; !there || !o.IfAbsent {
			return h.copyAll(o.From, o.To)
		}
	case steps.Remove:
		h.remove(o)
	case steps.SetAside:
		return h.setAside(o)
	case steps.Sweep:
		for _, e := range h.listing(o.Path).Entries {
			if !slices.Contains(o.Keep, e.Name) {
				h.remove(steps.Remove{Path: path.Join(o.Path, e.Name), Recursive: true})
			}
		}
	case steps.MakeDir:
		return h.makeDir(o.Path, o.Mode, o.Owner, o.Group)
	case steps.Install:
		for _, p := range o.Packages {
			if err := h.install(p, o); err != nil {
				return err
			}
		}
		for _, n := range o.Hold {
			p := h.Packages[n]
			p.Held = true
			h.Packages[n] = p
		}
	case steps.Uninstall:
		for _, n := range o.Names {
			h.uninstall(n)
		}
	case steps.Hold:
		p := h.Packages[o.Name]
		if p.Version == "" {
			return fmt.Errorf("%s is not installed", o.Name)
		}
		p.Held = o.Hold
		h.Packages[o.Name] = p
	case steps.RefreshPackages, steps.RefreshAll:
		maps.Copy(h.Offers, h.Unlisted)
	case steps.ServiceDo:
		return h.service(o)
	case steps.Command:
		if o.Stdin.IsSet() {
			h.Stdin = append(h.Stdin, o.Stdin.Reveal())
		}
		if f := h.Scripts[o.Script]; f != nil {
			if err := f(h); err != nil {
				return err
			}
		}
		if o.Record.Name != "" {
			h.untold[o.Record.Name] = o.Record.Digest
		}
	case steps.UserDo:
		h.setUser(o)
	case steps.GroupDo:
		h.setGroup(o)
	case steps.SetSysctl:
		h.Sysctls[o.Name] = o.Value
	case steps.Unpack:
		return h.unpack(o)
	case steps.Call:
		return h.call(o)
	case steps.Upgrade: // see Upgrades
	case steps.Tunnel: // there is no network here
	case steps.Delegate:
		if !o.Optional {
			return fmt.Errorf("%s: this host reaches no other", o.What)
		}
	case steps.WaitFor:
		if ok, last := o.Until(h.await(o.Queries)); !ok {
			return fmt.Errorf("waited for %s, last seen: %s", o.What, last)
		}
	default:
		panic(fmt.Sprintf("conformance: no way to do %T", op))
	}
	return nil
}

func (h *Host) await(qs []plan.Query) plan.Facts {
	facts := h.Answer(qs)
	for _, q := range qs {
		if h.Awaited != nil && h.Awaited(q) != nil {
			facts[q.Key()] = h.Awaited(q)
		}
	}
	return facts
}

// call carries out a Call as a real lane does, but never waits or retries.
func (h *Host) call(o steps.Call) error {
	for t := (steps.Turn{}); ; t.Sent++ {
		m := o.Next(h.Answer(o.Watch), t)
		switch {
		case m.Done:
			return nil
		case m.Fail != "":
			return fmt.Errorf("%s: %s", o.What, m.Fail)
		case m.Needs != "":
			return fmt.Errorf("%s: waited for %s", o.What, m.Needs)
		case m.Send == nil:
			return fmt.Errorf("waited for %s, last seen: %s", o.What, m.State)
		case h.Called == nil || len(m.Send.API.Servers) == 0:
			return fmt.Errorf("%s: no API is there", o.What)
		}
		status, text := h.Called(h, m.Send.Request(m.Send.API.Servers[0].URL))
		if status/100 != 2 && !o.Next(h.Answer(o.Watch), t).Done {
			return fmt.Errorf("%s: the API answered %d: %s", o.What, status, text)
		}
	}
}

func (h *Host) put(p string, n Node, owner, group string) error {
	if path.Dir(p) == stateDir && len(h.Ledger) > 0 { // a real ledger is a file in it
		if err := h.parents(stateDir, 0o755); err != nil {
			return err
		}
	}
	if h.Files[path.Dir(p)].Kind != steps.Dir {
		return fmt.Errorf("%s cannot be written: the directory %s does not exist", p, path.Dir(p))
	}
	if h.Files[p].Kind == steps.Dir {
		return fmt.Errorf("%s cannot be written: it is a directory", p)
	}
	n.Owner, n.Group, n.ModTime = h.user(orRoot(owner)), h.group(orRoot(group)), h.Now
	h.Files[p] = n
	h.touched(p)
	return nil
}

func orRoot(name string) string { return cmp.Or(name, "root") }

func (h *Host) setMeta(o steps.SetMeta) error {
	n, ok := h.Files[o.Path]
	if !ok {
		return fmt.Errorf("%s does not exist", o.Path)
	}
	if o.SetMode {
		n.Mode = uint32(o.Mode)
	}
	if o.Owner != "" {
		n.Owner = h.user(o.Owner)
	}
	if o.Group != "" {
		n.Group = h.group(o.Group)
	}
	h.Files[o.Path] = n
	return nil
}

func (h *Host) copy(o steps.Copy) error {
	if _, there := h.Files[o.To]; there && o.IfAbsent {
		return nil
	}
	n, ok := h.Files[o.From]
	if !ok {
		return fmt.Errorf("%s does not exist", o.From)
	}
	if err := h.parents(path.Dir(o.To), 0o700); err != nil {
		return err
	}
	h.Files[o.To] = n
	return nil
}

func (h *Host) copyAll(from, to string) error {
	dir, ok := h.Files[from]
	if _, there := h.Files[to]; ok && !there {
		if err := h.parents(path.Dir(to), 0o700); err != nil {
			return err
		}
		h.Files[to] = dir
	}
	for _, e := range h.listing(from).Entries {
		var err error
		if p := "/" + e.Name; e.Kind == steps.Dir {
			err = h.copyAll(from+p, to+p)
		} else {
			err = h.copy(steps.Copy{From: from + p, To: to + p})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (h *Host) remove(o steps.Remove) {
	if o.OnlyEmpty && len(h.listing(o.Path).Entries) > 0 {
		return
	}
	for p := range h.Files {
		if p == o.Path || o.Recursive && strings.HasPrefix(p, o.Path+"/") {
			delete(h.Files, p)
		}
	}
}

func (h *Host) parents(dir string, mode uint32) error {
	switch n, ok := h.Files[dir]; {
	case ok && n.Kind == steps.Dir, dir == "/":
		return nil
	case ok:
		return fmt.Errorf("%s is not a directory", dir)
	}
	if err := h.parents(path.Dir(dir), mode); err != nil {
		return err
	}
	h.Files[dir] = Node{Kind: steps.Dir, Mode: mode, Owner: "root", Group: "root", ModTime: h.Now}
	return nil
}

func (h *Host) makeDir(p string, mode fs.FileMode, owner, group string) error {
	if err := h.parents(p, 0o755); err != nil {
		return err
	}
	return h.setMeta(steps.SetMeta{Path: p, Mode: mode, SetMode: mode != 0, Owner: owner, Group: group})
}

func (h *Host) install(p steps.PackageSpec, o steps.Install) error {
	name, version, contents := p.Name, p.Version, ""
	if p.File != "" {
		f, ok := h.PackageFiles[h.Files[p.File].digest()]
		if !ok {
			return fmt.Errorf("%s is no package", p.File)
		}
		name, version, contents = f.Name, f.Version, f.Contents
	} else {
		if o.Refresh && len(h.Offers[name]) == 0 {
			maps.Copy(h.Offers, h.Unlisted)
		}
		have := h.Offers[name]
		if p.Within != "" {
			have = within(have, p.Within)
		}
		if version == "" && len(have) > 0 {
			version = have[0]
		}
		if !slices.Contains(have, version) {
			return fmt.Errorf("no package %s %s is offered", name, version)
		}
	}
	old := h.Packages[name]
	h.Packages[name] = steps.PackageFact{Version: version, Contents: contents, Arch: "amd64", InstalledAt: h.Now, Held: old.Held}
	b := h.Brings[name]
	for p, n := range b.Files {
		if _, there := h.Files[p]; !there {
			if err := h.parents(path.Dir(p), 0o755); err != nil {
				return err
			}
			n.ModTime = h.Now
			h.Files[p] = n
		}
	}
	for n, s := range b.Services {
		if old.Version != "" {
			continue
		}
		if s.Started = h.Now; o.NoStart {
			s.Active = "inactive"
		}
		h.Services[n] = s
		if s.Active == "active" {
			h.start(n)
		}
	}
	for _, n := range b.Users {
		h.Users[n] = steps.UserFact{Exists: true, UID: 100, GID: 100, Group: n}
	}
	return nil
}

// within returns the offered versions that meet constraints, whatever their revisions.
func within(offered []string, constraints string) []string {
	bounds := goversion.MustConstraints(goversion.NewConstraint(constraints))
	return slices.DeleteFunc(slices.Clone(offered), func(text string) bool {
		v, err := goversion.NewVersion(text)
		return err != nil || !bounds.Check(v.Core())
	})
}

func (h *Host) uninstall(name string) {
	delete(h.Packages, name)
	for p := range h.Brings[name].Files {
		delete(h.Files, p)
	}
	for n := range h.Brings[name].Services {
		delete(h.Services, n)
	}
}

func (h *Host) setUser(o steps.UserDo) {
	if o.Absent {
		delete(h.Users, o.Name)
		return
	}
	u := h.Users[o.Name]
	if !u.Exists {
		u = steps.UserFact{Exists: true, UID: 1001, GID: 1001, Group: o.Name, Home: "/home/" + o.Name, Shell: "/bin/sh"}
	}
	if o.Group != "" {
		u.Group = h.group(o.Group)
		u.GID = h.Groups[u.Group].GID
	}
	u.UID, u.Comment = cmp.Or(o.UID, u.UID), cmp.Or(o.Comment, u.Comment)
	u.Home, u.Shell = cmp.Or(o.Home, u.Home), cmp.Or(o.Shell, u.Shell)
	u.Groups = o.Groups
	h.Users[o.Name] = u
	if _, there := h.Files[u.Home]; o.MakeHome && !there {
		h.Files[u.Home] = Node{Kind: steps.Dir, Mode: 0o700, Owner: o.Name, Group: u.Group, ModTime: h.Now}
	}
}

func (h *Host) setGroup(o steps.GroupDo) {
	if o.Absent {
		delete(h.Groups, o.Name)
		return
	}
	g := h.Groups[o.Name]
	if !g.Exists {
		g = steps.GroupFact{Exists: true, GID: 1001}
	}
	g.GID = cmp.Or(o.GID, g.GID)
	h.Groups[o.Name] = g
}

func (h *Host) unpack(o steps.Unpack) error {
	n, ok := h.Files[o.Archive]
	if ok && o.Anew {
		h.remove(steps.Remove{Path: o.Dir, Recursive: true})
		if err := h.parents(o.Dir, 0o755); err != nil {
			return err
		}
		h.Files[o.Dir+"/"+steps.TreeMark] = Node{Kind: steps.Regular, Content: o.Mark, Mode: 0o644, Owner: orRoot(o.Owner), Group: orRoot(o.Group), ModTime: h.Now}
	}
	if _, exists := h.Files[o.Dir]; ok && !exists {
		if err := h.parents(o.Dir, 0o755); err != nil {
			return err
		}
	}
	if !ok || h.Files[o.Dir].Kind != steps.Dir {
		return fmt.Errorf("%s cannot be unpacked into %s", o.Archive, o.Dir)
	}
	for _, p := range h.Archives[n.digest()] {
		for range o.Strip {
			_, p, _ = strings.Cut(p, "/")
		}
		if p == "" {
			continue
		}
		to := path.Join(o.Dir, p)
		if err := h.parents(path.Dir(to), 0o755); err != nil {
			return err
		}
		h.Files[to] = Node{Kind: steps.Regular, Content: p, Mode: 0o644, Owner: "root", Group: "root", ModTime: h.Now}
	}
	return nil
}
