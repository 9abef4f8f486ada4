package script

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"mvdan.cc/sh/v3/syntax"

	"github.com/clusterform/clusterform/images/entrypoint/gotemplate"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/plan/lazy"
)

// unwrap translates a command that only leads to the app. what names it, and is "" for the app itself.
func (t *translation) unwrap(argv []string) (what string, err error) {
	name, file := path.Base(argv[0]), t.which(argv[0])
	if rest, isTool, err := t.tool(argv); isTool {
		if err == nil && len(rest) == 0 {
			err = errors.New("it starts no program")
		} else if err == nil {
			t.become(rest)
		}
		return name, err
	}
	switch {
	case isShell(name) && len(argv) > 2 && codeOption.MatchString(argv[1]) && isConstant(argv[2]):
		t.stopsAtErrors = strings.Contains(argv[1], "e")
		return "The command line", t.script(asText(argv[2]), argv[min(4, len(argv)):], true)
	case isShell(name) && len(argv) > 1 && isConstant(argv[1]) && !strings.HasPrefix(argv[1], "-"):
		return t.locate(argv[1]), t.file(t.locate(argv[1]), argv[2:])
	case name == "npm" || name == "yarn" || name == "pnpm":
		return asText(strings.Join(argv, " ")), t.npm(argv[1:])
	case shebang.MatchString(t.files.Text(file)):
		return file, t.file(file, argv[1:])
	}
	return "", nil
}

var shebang = lazy.Compile(`^#! ?\S*/(env +)?(ba|da|a)?sh\b( -\w*e)?`)

// file translates a script that ends with the app. Those of the official images are known by a line of theirs.
func (t *translation) file(file string, args []string) error {
	text := t.files.Text(file)
	t.Replaced = append(t.Replaced, file)
	t.stopsAtErrors = strings.Contains(shebang.FindString(text), " -")
	startsProgram := len(args) > 0 && !strings.HasPrefix(args[0], "-")
	switch _, usesSystems := t.variable("USE_SYSTEM_CA_CERTS"); {
	case !startsProgram:
		return t.script(text, args, true)
	case strings.Contains(text, `set -- node "$@"`) && strings.Count(text, "\n") < 15:
		if !strings.HasSuffix(args[0], ".sh") && (t.which(args[0]) == "" || strings.HasSuffix(args[0], "js")) {
			args = append([]string{"node"}, args...)
		}
	case path.Base(file) == "docker-php-entrypoint" && strings.Count(text, "\n") < 15:
	case path.Base(file) == "__cacert_entrypoint.sh" && !usesSystems:
		t.Notes = append(t.Notes, "USE_SYSTEM_CA_CERTS has no effect. To add authorities, set SSL_CERT_FILE.")
	case strings.Contains(text, "/docker-entrypoint.d/") && strings.Contains(text, "nginx-debug"):
		if err := t.nginx(args[0]); err != nil {
			return err
		}
	default:
		return t.script(text, args, true)
	}
	t.become(args)
	return nil
}

// nginxScripts are those of the official image. Only that for templates does something by default, apart from letting
// the unchanged default site listen on IPv6.
var nginxScripts = []string{"10-listen-on-ipv6-by-default.sh", "15-local-resolvers.envsh",
	"20-envsubst-on-templates.sh", "30-tune-worker-processes.sh"}

func (t *translation) nginx(program string) error {
	const scripts, templates = "/docker-entrypoint.d", "/etc/nginx/templates"
	for _, pair := range t.image.Env {
		if strings.HasPrefix(pair, "NGINX_ENTRYPOINT_") || strings.HasPrefix(pair, "NGINX_ENVSUBST_") {
			return fmt.Errorf("the image sets %s", pair)
		}
	}
	if t.Replaced = append(t.Replaced, scripts); program != "nginx" {
		return nil
	}
	for _, file := range t.files.Glob(templates + "/**/*.template") {
		var names []string
		for _, name := range rules.Names([]byte(t.files.Text(file))) {
			if _, isSet := t.variable(name); isSet || name == strings.ToUpper(name) { // nginx's own are in lower case
				names = append(names, name)
			}
		}
		to := "/etc/nginx/conf.d" + strings.TrimSuffix(strings.TrimPrefix(file, templates), ".template")
		if err := t.template(file, to, names, nil); err != nil {
			return err
		}
	}
	for _, file := range t.files.Glob(scripts + "/*.{sh,envsh}") {
		if slices.Contains(nginxScripts, path.Base(file)) {
			continue
		}
		if err := t.script(t.files.Text(file), nil, false); err != nil || t.app != nil {
			return fmt.Errorf("in %s, %w", file, cmp.Or(err, errors.New("exec ends the script")))
		}
	}
	return nil
}

// npm translates the script of package.json that npm, yarn or pnpm would run.
func (t *translation) npm(args []string) error {
	if len(args) > 1 && (args[0] == "run" || args[0] == "run-script") {
		args = args[1:]
	}
	var manifest struct{ Scripts map[string]string }
	_ = json.Unmarshal([]byte(t.files.Text(t.locate("package.json"))), &manifest) // then it has no script
	if len(args) != 1 {
		return errors.New("it has other arguments than the name of a script")
	}
	line := manifest.Scripts[args[0]]
	if line == "" || manifest.Scripts["post"+args[0]] != "" {
		return errors.New("package.json has no such script, or one that follows it")
	}
	if before := manifest.Scripts["pre"+args[0]]; before != "" {
		line = before + " && " + line
	}
	if tools := t.locate("node_modules/.bin"); t.files.Glob(tools+"/*") != nil && !slices.Contains(t.Path, tools) {
		t.Path = append([]string{tools}, t.Path...)
	}
	const note = "The app starts without npm, so variables such as npm_package_version aren't set."
	if !slices.Contains(t.Notes, note) {
		t.Notes = append(t.Notes, note)
	}
	return t.script(line, nil, true)
}

// tool translates a program that does what our entrypoint does. rest is the command that it then starts.
func (t *translation) tool(argv []string) (rest []string, isTool bool, err error) {
	own, rest := argv[1:], []string(nil)
	if at := slices.Index(own, "--"); at >= 0 {
		own, rest = own[:at], own[at+1:]
	}
	switch strings.TrimSuffix(path.Base(argv[0]), ".sh") {
	case "tini", "dumb-init":
		if rest == nil {
			own, rest = nil, own
		}
		return rest, len(own) == 0 && len(rest) > 0 && !strings.HasPrefix(rest[0], "-"), nil
	case "wait-for-it", "wait-for":
		return rest, true, t.waitFor(own)
	case "dockerize":
		rest, err = t.dockerize(argv[1:])
		return rest, true, err
	}
	return nil, false, nil
}

func (t *translation) waitFor(args []string) error {
	seconds, _ := strconv.Atoi(cmp.Or(option(args, "-t", "--timeout"), "15"))
	address := option(args, "-h", "--host") + ":" + option(args, "-p", "--port")
	if i := slices.IndexFunc(args, func(arg string) bool { return strings.Contains(arg, ":") }); i >= 0 {
		address = args[i]
	}
	return t.wait(strings.TrimPrefix(address, ":"), cmp.Or(seconds, 600))
}

// option returns the value of one, in each usual form.
func option(args []string, names ...string) string {
	for i, arg := range args {
		name, value, isJoined := strings.Cut(arg, "=")
		switch {
		case !slices.Contains(names, name):
		case isJoined:
			return value
		case i+1 < len(args):
			return args[i+1]
		}
	}
	return ""
}

func (t *translation) dockerize(args []string) (rest []string, err error) {
	limit, _ := time.ParseDuration(cmp.Or(option(args, "-timeout"), "10s"))
	for ; len(args) > 1 && strings.HasPrefix(args[0], "-") && err == nil; args = args[2:] {
		from, to, _ := strings.Cut(args[1], ":")
		switch args[0] {
		case "-timeout":
		case "-wait":
			err = t.wait(strings.TrimPrefix(args[1], "tcp://"), int(limit.Seconds()))
		case "-template":
			var names []string
			if names, err = gotemplate.Names(from, []byte(t.files.Text(t.locate(from)))); err == nil {
				err = t.template(from, to, names, new(""))
			}
			if err == nil {
				t.Templates[len(t.Templates)-1].Syntax = rules.Go
			}
		default:
			err = fmt.Errorf("the entrypoint has nothing for %s", args[0])
		}
	}
	return args, err
}

// prepare translates a command before the app.
func (t *translation) prepare(argv []string) error {
	if rest, isTool, err := t.tool(argv); isTool && len(rest) == 0 {
		return err
	}
	last := len(t.Templates) - 1
	if len(argv) == 3 && argv[0] == "mv" && last >= 0 && t.locate(argv[1]) == t.Templates[last].Target {
		t.Templates[last].Target = t.locate(argv[2])
		return nil
	}
	words, err := t.arguments(argv)
	if t.Before = append(t.Before, words); !t.stopsAtErrors {
		t.Notes = append(t.Notes, fmt.Sprintf("If %q fails, the app no longer starts.", strings.Join(words, " ")))
	}
	return err
}

func (t *translation) wait(address string, seconds int) error {
	// The entrypoint waits before it runs any command.
	if _, valid := rules.ParseAddress(address); !valid && isConstant(address) || t.Before != nil {
		return errUnknown
	}
	t.Waits = append(t.Waits, rules.Wait{Address: t.declare(address), Seconds: seconds})
	return nil
}

var plainOption = lazy.Compile(`^(-[fsSLqO-]*|-[moTtw]\d*|--(fail|silent|show-error|quiet|spider|location)|` +
	`--no-verbose|--(max-time|timeout|tries|output|connect-timeout)(=.*)?|\d+|/dev/null|-n?v?z?v?)$`)

// probed returns the address whose answer a command only asks for, or "".
func probed(argv []string) string {
	if len(argv) == 0 {
		return ""
	}
	var rest []string
	for _, arg := range argv[1:] {
		if !plainOption.MatchString(arg) {
			rest = append(rest, arg)
		}
	}
	switch name := path.Base(argv[0]); {
	case (name == "curl" || name == "wget") && len(rest) == 1 && !strings.HasPrefix(rest[0], "https:"):
		url := "http://" + strings.TrimPrefix(rest[0], "http://")
		wantsSuccess := slices.ContainsFunc(argv, func(arg string) bool {
			return arg == "--fail" || plainOption.MatchString(arg) && arg[0] == '-' && strings.Contains(arg, "f")
		})
		if name == "curl" && !wantsSuccess {
			server, _, _ := strings.Cut(strings.TrimPrefix(url, "http://"), "/")
			return server + strings.Repeat(":80", 1-min(1, strings.Count(server, ":")))
		}
		return url
	case name == "nc" && len(argv) > 3 && len(rest) <= 2 && strings.Contains(strings.Join(argv[1:len(argv)-2], ""), "z"):
		return argv[len(argv)-2] + ":" + argv[len(argv)-1]
	case name == "pg_isready" && option(argv, "-h", "--host") != "":
		return option(argv, "-h", "--host") + ":" + cmp.Or(option(argv, "-p", "--port"), "5432")
	}
	return ""
}

// envsubst translates a call with its arguments. from is the file that a pipe gives it, or "".
func (t *translation) envsubst(args []string, from string, redirects []*syntax.Redirect) error {
	to := ""
	for _, r := range redirects {
		file, err := t.word(r.Word)
		switch {
		case err == nil && r.Op == syntax.RdrIn:
			from = file
		case err == nil && r.Op == syntax.RdrOut && r.N == nil:
			to = file
		default:
			return errUnknown
		}
	}
	if from == "" || to == "" || len(args) > 1 || !isConstant(append(args, from, to)...) ||
		t.locate(from) == t.locate(to) {
		return errUnknown
	}
	names := rules.Names([]byte(t.files.Text(t.locate(from))))
	if len(args) == 1 {
		listed := rules.Names([]byte(asText(args[0])))
		names = slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(listed, name) })
	}
	return t.template(from, to, names, new(""))
}

// template adds one whose values stay unchanged. fallback is the default of its variables.
func (t *translation) template(from, to string, names []string, fallback *string) error {
	x := rules.Template{Source: t.locate(from), Target: t.locate(to), Quoting: rules.None}
	text := t.files.Text(x.Source)
	if text == "" || to == "" {
		return fmt.Errorf("the template %s isn't a file of the image", x.Source)
	}
	for _, name := range names {
		_, isLocal := t.local[name]
		if isLocal || strings.Contains(text, "${"+name+":") || !rules.ValidName(name) {
			return fmt.Errorf("the entrypoint would treat %s in %s differently", name, x.Source)
		}
		if _, isSet := t.variable(name); !isSet && name == strings.ToUpper(name) {
			t.Unset = append(t.Unset, name)
		}
		x.Variables = append(x.Variables, rules.Variable{Name: name, Default: fallback})
	}
	t.Templates = append(t.Templates, x)
	return nil
}

var (
	orFails   = lazy.Compile(`\s*\|\|\s*(exit( 1)?|false)\s*$`)
	onThisURL = lazy.Compile(`^(http://)?(localhost|127\.0\.0\.1|0\.0\.0\.0)([:/]|$)`)
)

// health translates a check that only asks the container itself.
func (t *translation) health() {
	h := t.image.Healthcheck
	if h == nil || len(h.Test) < 2 {
		return
	}
	attempt, argv := t.clone(), asWords(h.Test[1:])
	if h.Test[0] == "CMD-SHELL" {
		clear(attempt.local)
		file, err := syntax.NewParser().Parse(strings.NewReader(orFails.ReplaceAllString(h.Test[1], "")), "")
		if argv = nil; err == nil && len(file.Stmts) == 1 && !file.Stmts[0].Negated {
			argv = attempt.command(file.Stmts[0])
		}
	}
	address := probed(argv)
	if !onThisURL.MatchString(address) || strings.Contains(address, dollar) {
		return
	}
	maps.Copy(t.Variables, attempt.Variables)
	if address = t.declare(address); strings.HasPrefix(address, "http://") {
		t.HealthURL = address
	} else {
		_, t.HealthPort, _ = strings.Cut(address, ":")
	}
}
