package inventory

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/steps"
)

// connect reads the variables by which Ansible reaches a host, and its labels. Of two names for one
// setting, that with ssh in it wins (the connection plugin ssh of ansible-core).
func (h *Host) connect(vars variables, labels []string) {
	get := func(names ...string) variable {
		for _, name := range names {
			v := vars[name]
			if strings.Contains(v.value, "{{") || strings.Contains(v.value, "{%") {
				v.opaque = "a template"
			}
			if v.opaque != "" {
				h.refuse(v.at, "%s of %s is %s, which only Ansible can evaluate. Write its value", name, h.Name, v.opaque)
				break
			}
			if v.value != "" {
				return v
			}
		}
		return variable{}
	}
	word := func(what string, v variable) string {
		if strings.ContainsAny(v.value, " \t\n\"'") {
			h.refuse(v.at, "The %s of %s is %q, with spaces or quotes. After a value without quotes, "+
				"a comment is part of the value. Correct it", what, h.Name, v.value)
		}
		return v.value
	}
	way := get("ansible_connection")
	if kind := way.value[strings.LastIndex(way.value, ".")+1:]; !slices.Contains(overSSH, kind) {
		h.problems = diag.Warnf(way.at, "Host is left out",
			"Ansible reaches %s by %s, and clusterform only uses SSH. %s", h.Name, way.value, h.remedies.notSSH)
		h.skip = true
		return
	}
	h.Address = word("address", get("ansible_ssh_host", "ansible_host"))
	h.User = word("user", get("ansible_ssh_user", "ansible_user"))
	h.Identity = get("ansible_ssh_private_key_file", "ansible_private_key_file").value
	if port := get("ansible_ssh_port", "ansible_port"); port.value != "" {
		var err error
		if h.Port, err = strconv.Atoi(port.value); err != nil || h.Port < 1 || h.Port > 65535 {
			h.problems = append(h.problems, diag.Errorf(port.at, notUnderstood,
				"The port of %s must be a number from 1 to 65535; it is %q.", h.Name, port.value)...)
		}
	}
	for _, name := range []string{"ansible_ssh_args", "ansible_ssh_common_args", "ansible_ssh_extra_args"} {
		h.arguments(name, get(name))
	}
	for _, name := range labels {
		if value := get(name).value; value != "" {
			h.Labels = append(h.Labels, [2]string{name, value})
		}
	}
}

// overSSH are the values of ansible_connection that mean SSH.
var overSSH = []string{"", "ssh", "smart", "paramiko", "paramiko_ssh"}

// refuse records why a host can't be reached as Ansible would. The text ends with a remedy.
func (h *Host) refuse(at diag.Range, format string, args ...any) {
	format += ", or " + h.remedies.leaveOut + "."
	h.problems = append(h.problems, diag.Errorf(at, notUnderstood, format, append(args, h.Name)...)...)
}

// arguments reads further arguments of ssh. Those that decide where it connects are used or refused.
// As with ssh, the first value of an option counts.
func (h *Host) arguments(name string, v variable) {
	options, rest, ok := sshOptions(v.value)
	if !ok || len(rest) > 0 {
		h.refuse(v.at, "%s of %s isn't a list of options for ssh. Correct it", name, h.Name)
		return
	}
	var unused []string
	for _, o := range options {
		switch o.name {
		case "proxyjump":
			h.Jump = cmp.Or(h.Jump, o.value)
		case "proxycommand":
			jump := jumpOf(o.value)
			if h.Jump = cmp.Or(h.Jump, jump); jump == "" {
				h.refuse(v.at, "%s of %s has a ProxyCommand that isn't a plain jump host. Move it to ssh_config", name, h.Name)
			}
		case "-F":
			h.Config = o.value
		case "hostname", "port", "user":
			h.refuse(v.at, "%s of %s sets the %s. Set ansible_host, ansible_port or ansible_user instead", name, h.Name, o.name)
		case "identityfile":
			h.Identity = cmp.Or(h.Identity, o.value)
		default:
			unused = append(unused, o.written)
		}
	}
	if len(unused) > 0 {
		h.problems = append(h.problems, diag.Warnf(v.at, "Options of ssh aren't used",
			"clusterform ignores these in %s: %s. If a host needs them, put them into ssh_config.",
			name, strings.Join(unused, ", "))...)
	}
}

// sshOption is an option by its name in ssh_config, in lower case, or else by its flag.
type sshOption struct{ name, value, written string }

// sshFlags are the flags of ssh that have a name in ssh_config; valued are all that take a value.
var sshFlags = map[byte]string{'J': "proxyjump", 'p': "port", 'l': "user", 'i': "identityfile"}

const valued = "BbcDEeFIiJLlmOoPpQRSWw"

var optionValue = lazy.Compile(`^(\w+)[\s=]+(.*)$`)

// sshOptions splits arguments of ssh into options and other words.
func sshOptions(text string) (options []sshOption, rest []string, ok bool) {
	words, err := steps.Split(text)
	for i := 0; i < len(words); i++ {
		flags, isFlag := strings.CutPrefix(words[i], "-")
		if !isFlag {
			rest = append(rest, words[i])
			continue
		}
		for j := 0; j < len(flags); j++ {
			flag := "-" + flags[j:j+1]
			o := sshOption{name: cmp.Or(sshFlags[flags[j]], flag), written: flag}
			if strings.Contains(valued, flag[1:]) {
				if o.value, j = flags[j+1:], len(flags); o.value == "" && i+1 < len(words) {
					i++
					o.value = words[i]
				}
			}
			if m := optionValue.FindStringSubmatch(o.value); flag == "-o" && m != nil {
				o = sshOption{strings.ToLower(m[1]), m[2], m[1]}
			}
			options = append(options, o)
		}
	}
	return options, rest, err == nil
}

// jumpOf returns the jump host of a ProxyCommand such as ssh -W %h:%p -q ops@gate, "" for any
// command that does more.
func jumpOf(command string) string {
	options, rest, ok := sshOptions(command)
	if !ok || len(rest) != 2 || rest[0] != "ssh" {
		return ""
	}
	user, host, named := strings.Cut(rest[1], "@")
	if !named {
		user, host = "", rest[1]
	}
	forwards := false
	for _, o := range options {
		switch o.name {
		case "-W":
			forwards = o.value == "%h:%p" || o.value == "[%h]:%p"
		case "port":
			host = net.JoinHostPort(host, o.value)
		case "user":
			user = o.value
		case "-q":
		default:
			return ""
		}
	}
	if !forwards {
		return ""
	}
	return strings.TrimPrefix(user+"@"+host, "@")
}
