package script

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/bmatcuk/doublestar/v4"
	dockerspec "github.com/moby/docker-image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

type memory map[string]string

func (m memory) Text(file string) string { return m[file] }

func (m memory) Glob(pattern string) (found []string) {
	for _, file := range slices.Sorted(maps.Keys(m)) {
		if doublestar.MatchUnvalidated(pattern, file) {
			found = append(found, file)
		}
	}
	return found
}

// describe lists the settings that aren't empty.
func describe(s Start) string {
	variable := func(v rules.Variable) string {
		return v.Name + map[bool]string{true: "!"}[v.Default == nil] + map[bool]string{true: "*"}[v.Split]
	}
	var parts []string
	add := func(name string, value any) {
		if text := strings.TrimPrefix(fmt.Sprint(value), "map"); text != "" && text != "[]" {
			parts = append(parts, name+" "+text)
		}
	}
	add("workdir", s.Workdir)
	add("path", s.Path)
	add("env", s.Env)
	for _, name := range slices.Sorted(maps.Keys(s.Variables)) {
		add("variable", variable(s.Variables[name]))
	}
	for _, t := range s.Templates {
		add("template", t.Source+" "+t.Target)
		for _, v := range t.Variables {
			add("with", variable(v))
		}
	}
	add("wait", s.Waits)
	add("before", s.Before)
	add("entrypoint", s.Entrypoint)
	add("command", s.Command)
	add("health", s.HealthURL+s.HealthPort)
	return strings.Join(parts, "; ")
}

func TestStartScripts(t *testing.T) {
	const last = "\nexec \"$@\""
	for script, want := range map[string]string{
		"echo starting" + last: "command [app serve]",
		`exec java $JAVA_OPTS -jar a.jar "$@"`: "variable JAVA_OPTS*; " +
			"entrypoint [java ${JAVA_OPTS} -jar a.jar]; command [app serve]",
		"W=${W:-2}\nserver -w \"$W\" -b :$PORT":     "variable W; entrypoint [server -w ${W:-2} -b :${PORT}]",
		"export A=${A:-1} B=b PATH=/x:$PATH" + last: "path [/x]; env [A:1 B:b]; command [app serve]",
		"cd sub; . /venv/bin/activate" + last: "workdir /app/sub; path [/venv/bin]; " +
			"env [VIRTUAL_ENV:/venv]; command [app serve]",
		": \"${A:?set it}\"" + last:                    "variable A!; command [app serve]",
		"if [ -z \"$A\" ]; then exit 1; fi" + last:     "variable A!; command [app serve]",
		"if [ ! -n \"$A\" ]; then exit 1; fi" + last:   "variable A!; command [app serve]",
		"if [ \"$1\" = app ]; then migrate; fi" + last: "before [[migrate]]; command [app serve]",
		"envsubst '$A' <in >/run/out" + last:           "template /app/in /run/out; with A; command [app serve]",
		"cat in | envsubst >t && mv t in" + last:       "template /app/in /app/in; with A; with b; command [app serve]",
		"until nc -z db 1; do sleep 1; done" + last:    "wait [{db:1 600}]; command [app serve]",
		"./wait-for-it.sh $DB:1 -t 5 -- \"$@\"":        "variable DB; wait [{${DB}:1 5}]; command [app serve]",
		"exec npm start":                               "before [[build]]; entrypoint [node a.js]",
		"exec tini -- app":                             "entrypoint [app]",
		"exec dockerize -wait tcp://db:1 -template go:/run/out app": "template /app/go /run/out; with A; " +
			"wait [{db:1 10}]; entrypoint [app]",
	} {
		if got := describe(translate(script)); got != want {
			t.Errorf("%s:\n got %s\nwant %s", script, got, want)
		}
	}
}

func translate(script string) Start {
	c := dockerspec.DockerOCIImageConfig{Entrypoint: []string{"./start.sh"}, Cmd: []string{"app", "serve"},
		WorkingDir: "/app", Env: []string{"PORT=80"}}
	return Translate(c, memory{"/app/start.sh": "#!/bin/sh\nset -e\n" + script, "/app/in": "$A ${b}",
		"/app/go": "{{ .Env.A }}", "/app/package.json": `{"scripts": {"prestart": "build", "start": "node a.js"}}`})
}

// TestUnknownStatementsStay: nothing of such a script is translated, and a note says so.
func TestUnknownStatementsStay(t *testing.T) {
	for _, line := range []string{"worker &", "a || true", "a | b", "a >log", "a $(b)", "a *.py",
		"export A=$B", "umask 077",
		`if [ "$A" = 1 ]; then a; fi`, "for x in a; do b; done", "f() { a; }", "a --password=$DB_PASSWORD", "a '$PORT'",
		"A=1 a", "echo a >file", "a; until nc -z db 1; do sleep 1; done", "envsubst <missing >out", "cd $DIR", "set -a",
		"A=1; envsubst <in >out", `if [ -z "$A" ]; then echo unset; fi`, "[ -f a ] && b", "if [[ -f a ]]; then b; fi"} {
		got := translate("before\n" + line + "\nexec \"$@\"")
		if describe(got) != "" || len(got.Notes) != 1 || !strings.Contains(got.Notes[0], "stays") {
			t.Errorf("%s: %s; notes: %q", line, describe(got), got.Notes)
		}
	}
}

func TestHealth(t *testing.T) {
	for line, want := range map[string]string{
		"curl -fsS http://localhost:80/a || exit 1":             "health http://localhost:80/a",
		"wget --no-verbose --tries=1 --spider localhost:$PORT/": "variable PORT; health http://localhost:${PORT}/",
		"curl localhost:81/a":                                   "health 81", "nc -z 127.0.0.1 82": "health 82",
		"curl -f -H a:b localhost": "", "curl -f http://other/": "", "curl -f localhost | grep ok": "", "check": "",
	} {
		c := dockerspec.DockerOCIImageConfig{
			Healthcheck: &dockerspec.HealthcheckConfig{Test: []string{"CMD-SHELL", line}}}
		if got := describe(Translate(c, memory{})); got != want {
			t.Errorf("%s:\n got %s\nwant %s", line, got, want)
		}
	}
}
