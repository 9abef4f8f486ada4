package settings

import (
	"cmp"
	"encoding/json"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

var (
	// wrapperFlags are the flags that the start wrapper makes of variables.
	wrapperFlags = map[string]string{"LOGS": "log_dir", "ZK": "zk", "MASTER": "master", "IP": "ip", "PORT": "port",
		"CLUSTER": "cluster", "ISOLATION": "isolation", "LIBPROCESS_IP": "ip", "LIBPROCESS_PORT": "port"}
	// relocated are the flags whose content clusterform keeps in its own files, or writes in its own way.
	relocated = []string{"credentials", "credential", "http_credentials", "jwt_secret_key", "acls", "modules",
		"docker_config", "domain"}
	// tlsNames maps old names of libprocess's variables to the present ones (Mesos docs/ssl.md).
	tlsNames = map[string]string{"VERIFY_CERT": "VERIFY_SERVER_CERT", "REQUIRE_CERT": "REQUIRE_CLIENT_CERT"}
)

// CanonicalFlag returns a flag in the form that all its spellings share. Each item of a list is a
// setting. known is false if the value isn't.
func CanonicalFlag(of release.Component, name, value string, known bool) setting.List {
	row := release.Flags().Flag(of, name, nil)
	name = cmp.Or(row.RenamedTo, row.Name, name)
	flag := setting.Flag(name, CleanDir(name, strings.TrimSpace(value)))
	known = known && !strings.HasPrefix(flag.Value, "file://")
	if items, isList := itemsOf(name, flag.Value); isList && known {
		return items
	}
	flag.AnyValue = !known || slices.Contains(relocated, name) || name == "ip" && value == "0.0.0.0"
	switch {
	case name == "zk", name == "master":
		flag = Address(flag)
	case row.Type == release.Bool:
		flag.Value = Truth(flag.Value)
	}
	if row.Secret {
		flag.Text = flag.Name
	}
	return setting.List{flag}
}

// CleanDir returns the value of a flag without a trailing or double slash, if a block has an argument
// for that directory. A path with ".." stays as it is: through a link, it leads elsewhere.
func CleanDir(flag, value string) string {
	if flag != "work_dir" && flag != "log_dir" || !path.IsAbs(value) || strings.Contains(value, "..") {
		return value
	}
	return path.Clean(value)
}

// itemsOf returns the items of a flag that is a list, and the flag without a value.
func itemsOf(name, value string) (out setting.List, isList bool) {
	items := map[string]string{}
	switch name {
	case "attributes", "resources":
		for item, amount := range message.ParseResources(value) {
			items[item] = amount.String()
		}
	case "isolation", "containerizers", "image_providers":
		for item := range strings.FieldsSeq(strings.ReplaceAll(strings.ToLower(value), ",", " ")) {
			items[item] = ""
		}
	case "executor_environment_variables":
		if json.Unmarshal([]byte(value), &items) != nil {
			return nil, false
		}
	default:
		return nil, false
	}
	for _, item := range slices.Sorted(maps.Keys(items)) {
		s := Libprocess(setting.Variable(item, items[item]))
		out = append(out, setting.Setting{Kind: setting.OfProgram, Name: "--" + name + "=" + s.Name, Value: s.Value,
			Text: "--" + name + "=" + item, AnyValue: s.AnyValue})
	}
	if len(out) > 0 {
		out = append(out, setting.Flag(name, ""))
	}
	return out, true
}

// onlyFor has the variables of which the start wrapper makes a flag for one daemon only.
var onlyFor = map[string]release.Component{"ZK": release.Master, "PORT": release.Master, "CLUSTER": release.Master,
	"MASTER": release.Agent, "ISOLATION": release.Agent}

// Ignores reports whether a variable is meant for Mesos, and means nothing to a daemon or its start wrapper.
func Ignores(of release.Component, variable string) bool {
	switch {
	case strings.HasPrefix(variable, "MESOS_"):
		return release.Flags().Flag(of, FlagOf(variable), nil).Name == ""
	case strings.HasPrefix(variable, "LIBPROCESS_"), strings.HasPrefix(variable, "SSL_"):
		return release.Flags().Flag(release.Env, variable, nil).Name == ""
	}
	reader, isFlag := onlyFor[variable]
	return isFlag && reader != of
}

// forOthers matches such variables that executors may inherit, or that OpenSSL reads.
var forOthers = lazy.Compile(`^(MESOS_NATIVE|SSL_CERT)_`)

// Canonical replaces the variables that set flags by these, and limits by the wrapper's variable. It leaves out the
// variables that nothing reads.
func Canonical(of release.Component, list setting.List) (out setting.List) {
	for _, s := range list {
		if s.Kind == setting.OfEnv && Ignores(of, s.Name) && !forOthers.MatchString(s.Name) {
			continue
		}
		flag := wrapperFlags[s.Name]
		if strings.HasPrefix(s.Name, "MESOS_") {
			flag = FlagOf(s.Name)
		}
		limit, isLimit := strings.CutPrefix(s.Name, "ulimit ")
		if s.Name == "LimitNOFILE" {
			limit, isLimit = "-n "+s.Value, true
		}
		switch {
		case isLimit:
			s.Name, s.Value = "ULIMIT", limit
			out = append(out, s)
		case flag == "":
			out = append(out, Libprocess(s))
		default:
			flags := CanonicalFlag(of, flag, s.Value, !s.AnyValue)
			if len(flags) > 0 {
				flags[len(flags)-1].Text = s.Text
			}
			out = append(out, flags...)
		}
	}
	return out
}

// Libprocess returns a variable for TLS in the form that all its spellings share, and others as they are.
func Libprocess(s setting.Setting) setting.Setting {
	name, isTLS := strings.CutPrefix(strings.TrimPrefix(s.Name, "LIBPROCESS_"), "SSL_")
	if isTLS {
		s.Name = "LIBPROCESS_SSL_" + cmp.Or(tlsNames[name], name)
		s.Value = cmp.Or(Truth(s.Value), s.Value)
		s.AnyValue = s.AnyValue || strings.HasSuffix(name, "_FILE")
	}
	return s
}

// Address returns a flag with an address of ZooKeeper or of a master without its servers, which have many
// names, and which rollouts change. The login and the path remain.
func Address(s setting.Setting) setting.Setting {
	rest := strings.TrimPrefix(s.Value, "zk://")
	login := rest[:strings.LastIndex(rest, "@")+1]
	_, path, _ := strings.Cut(rest[len(login):], "/")
	s.AnyValue = s.AnyValue || rest == s.Value
	s.Value = login + "/" + path
	return s
}
