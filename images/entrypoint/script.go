package entrypoint

import (
	"cmp"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

//go:embed script.sh
var scriptFunctions string

// shellOwned are names that a shell keeps for itself: it sets them though the
// environment does not, or lets nobody set them.
var shellOwned = []string{
	"_", "BASHOPTS", "BASHPID", "BASH_VERSINFO", "DIRSTACK", "EPOCHREALTIME", "EPOCHSECONDS", "EUID", "FUNCNAME", "GROUPS",
	"IFS", "LINENO", "OLDPWD", "OPTARG", "OPTERR", "OPTIND", "PIPESTATUS", "PPID", "PS1", "PS2", "PS4", "PWD",
	"RANDOM", "SECONDS", "SHELLOPTS", "SHLVL", "SRANDOM", "UID",
}

// ScriptTools are the programs that a Script runs, besides envsubst.
var ScriptTools = []string{"chmod", "chown", "id", "mkdir", "mktemp", "mv", "rm"}

// Script renders the shell form of the entrypoint, for /bin/sh of any kind. The
// Spec is part of it, so there is no file at SpecPath. envsubst is the program of
// GNU gettext: a name in PATH or a path. The image also needs ScriptTools.
//
// The same Spec gives the same files, statuses and messages about missing variables
// as the program, with these limits:
//
//   - quoting is an error here, and ${NAME:+text} and ${NAME:?text} stay as they are;
//   - a template that uses ${NAME:-default}, and the file of a variable, must be text: NUL bytes are lost;
//   - names that shells keep for themselves, such as UID, are an error here;
//   - a shell may add variables of its own to the app's environment, as bash does
//     with SHLVL.
func Script(spec Spec, envsubst string) (string, error) {
	if err := spec.Validate(); err != nil {
		return "", err
	}
	var b strings.Builder
	first, functions, _ := strings.Cut(scriptFunctions, "\n")
	fmt.Fprintf(&b, "%s\n_cf_envsubst=%s\n%s", first, quote(envsubst), functions)
	var checks, renders strings.Builder
	for i, t := range spec.Templates {
		fmt.Fprintf(&b, "\n_cf_template_%d() {\n\t_cf_template=%s\n", i, quote(t.Name))
		var names, required, list []string
		for _, v := range t.Variables {
			if slices.Contains(shellOwned, v.Name) {
				return "", rules.Error(fmt.Sprintf("template %q: shells reserve the variable %s, so that only the static form of the entrypoint can replace it", t.Name, v.Name))
			}
			if cmp.Or(v.Quoting, t.Quoting).Quotes() {
				return "", rules.Error(fmt.Sprintf("template %q: GNU envsubst can't quote %s. "+
					"Remove the envsubst block, or the quoting", t.Name, v.Name))
			}
			names = append(names, v.Name)
			list = append(list, "${"+v.Name+"}")
			if v.Name == rules.NameServer {
				fmt.Fprintf(&b, "\t_cf_name_server %s\n", rules.ResolverPath)
			}
			if v.File {
				fmt.Fprintf(&b, "\t_cf_read %s\n", v.Name)
			}
			if v.Default == nil {
				required = append(required, v.Name)
			} else {
				fmt.Fprintf(&b, "\t[ -n \"${%s}\" ] || %s=%s\n", v.Name, v.Name, quote(*v.Default))
			}
		}
		mode := ""
		if t.Mode != 0 {
			mode = rules.Octal(t.Mode)
		}
		for _, set := range []struct{ name, value string }{
			{"source", t.Source}, {"target", t.Target}, {"mode", mode}, {"owner", t.Owner},
			{"names", strings.Join(names, " ")}, {"required", strings.Join(required, " ")}, {"list", strings.Join(list, " ")},
		} {
			fmt.Fprintf(&b, "\t_cf_%s=%s\n", set.name, quote(set.value))
		}
		b.WriteString("\t_cf_read_missing\n}\n")
		fmt.Fprintf(&checks, "(_cf_template_%d && _cf_check) || _cf_worse $?\n", i)
		fmt.Fprintf(&renders, "(_cf_template_%d && _cf_render) || exit $?\n", i)
	}
	fmt.Fprintf(&b, "\n_cf_status=0\n%s[ $_cf_status = 0 ] || _cf_fail $_cf_status 'the app was not started'\n%s", checks.String(), renders.String())
	b.WriteString("unset _cf_status\nexec \"$@\"\n")
	return b.String(), nil
}

// quote makes one word of shell of any text without NUL bytes.
func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
