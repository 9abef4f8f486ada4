package process

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// The ledger records these facts about a daemon before a rollout changes it. With the previous
// flags, a rollback is drained, classified and gated like the rollout itself.
const (
	NotedFlag    = "flag:" // and the name
	NotedSecrets = "secret_flags"
	notedUnread  = "unread_flags"
	notedVersion = "version"
	NotedTLS     = "tls"
)

func (s Daemon) component() release.Component {
	if s.Service.Name == MasterService || s.Jump != nil && s.Jump.Of == release.Master {
		return release.Master
	}
	return release.Agent
}

// Note implements generic.Returner. For flags that may be secret it records only the names.
func (s Daemon) Note(in plan.Input) map[string]string {
	now, _ := s.running(in.Facts)
	if !now.Read {
		return nil
	}
	running, out := now.Flags, map[string]string{NotedTLS: "false"}
	if other := s.otherService(in.Facts); other != "" {
		out[daemon.NotedService] = other
	}
	if s.NoWayBack != nil && s.NoWayBack(in.Facts) != "" {
		out[plan.NoWayBack] = s.NoWayBack(in.Facts)
	}
	if SpeaksTLS(now.Env) {
		out[NotedTLS] = "true"
	}
	to := version.Must(version.NewVersion("0"))
	if s.Jump != nil {
		to = s.Jump.To
		if from := s.Jump.From(in.Facts); from != nil {
			to, out[notedVersion] = from, from.Original()
		}
	}
	var secrets []string
	for _, name := range slices.Sorted(maps.Keys(running)) {
		row, found := release.Flags().Lookup(s.component(), name, to)
		if found.Status == release.Unknown || row.Secret && row.Type != release.Path {
			secrets = append(secrets, name)
			continue
		}
		out[NotedFlag+name] = running[name]
	}
	out[NotedSecrets] = strings.Join(secrets, ",")
	if names := s.unread(running, in.Facts); len(names) > 0 {
		out[notedUnread] = strings.Join(names, ",")
	}
	return out
}

// unread names the flags whose files were edited or added after the process started. The way back
// restores these files, so the daemon then doesn't get the values that it runs with now.
func (s Daemon) unread(running map[string]string, f plan.Facts) (names []string) {
	if len(s.Dirs) == 0 {
		return nil
	}
	list, _ := steps.Listing{Path: s.Dirs[0]}.In(f)
	for _, e := range list.Entries {
		name, isSwitch := strings.CutPrefix(e.Name, "?")
		if isSwitch {
			name = strings.TrimPrefix(name, "no-")
		}
		value, set := running[name]
		file, read := FlagFile(path.Join(s.Dirs[0], e.Name)).In(f)
		if e.Kind != steps.Dir && (!set || read && !sameFlag(name, value, strings.TrimSpace(string(file.Content)))) {
			names = append(names, name)
		}
	}
	return names
}

// SpeaksTLS reports whether the variables of a process switch TLS on. env has only their names.
func SpeaksTLS(env []string) bool {
	return slices.ContainsFunc(env, func(n string) bool { return strings.HasSuffix(n, "SSL_ENABLED") })
}

// Return implements generic.Returner: the daemon with the flags that it had.
func (s Daemon) Return(past plan.Snapshot) (daemon.Role, string) {
	s.Service.Name, s.Host, s.Plain = cmp.Or(past.Noted[daemon.NotedService], s.Service.Name), nil, false
	s.Unnoted, s.Alone = past.Noted == nil, past.Alone
	was := map[string]string{}
	for name, v := range past.Noted {
		if flag, ok := strings.CutPrefix(name, NotedFlag); ok {
			was[flag] = v
		}
	}
	role, why := s.Role.Return(past, was, s.Want)
	if why = cmp.Or(s.elsewhere(was), why); why != "" && !past.Alone {
		return s, why
	}
	if s.Role = role; s.Unnoted {
		return s, ""
	}
	if tls := past.Noted[NotedTLS] == "true"; !past.Alone {
		s.WasTLS = &tls
	}
	s.Hidden = map[string]bool{}
	for name := range strings.SplitSeq(past.Noted[NotedSecrets]+","+past.Noted[notedUnread], ",") {
		if name != "" {
			s.Hidden[name] = true
		}
	}
	s.Want, s.Secret = was, nil
	if s.Jump != nil {
		j := *s.Jump
		j.Want = was
		if v, err := version.NewVersion(past.Noted[notedVersion]); err == nil {
			j.To = v
		}
		s.Jump = &j
	}
	return s, ""
}

// elsewhere says why a rollback doesn't move a daemon back to its previous port, address or
// work_dir: clusterform looks for it where it is declared now.
func (s Daemon) elsewhere(was map[string]string) string {
	unit := s.Service.Name
	for _, name := range []string{"port", "ip", "work_dir"} {
		if was[name] != "" && s.Want[name] != "" && was[name] != s.Want[name] {
			return unit + " had " + name + " = " + was[name] + " before the last rollout, and has " + s.Want[name] + " now. A rollback doesn't move daemons: declare " + was[name] + " again, and apply."
		}
	}
	return ""
}

// switched says why TLS is not switched by a rollback.
func (s Daemon) switched(proc steps.ProcessFact) string {
	if s.WasTLS == nil || proc.PID == 0 || SpeaksTLS(proc.Env) == *s.WasTLS {
		return ""
	}
	return "The last rollout switched TLS for " + s.Service.Name + ", in several passes. A rollback would undo only the last pass: restore the previous configuration, and apply."
}
