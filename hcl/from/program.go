package from

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
)

// output is the result of a program.
type output struct {
	text    []byte
	problem string // full sentences; "" after success
}

// program returns the program that the block names, or else the first of these that is installed.
func (s source) program(names ...string) string {
	i := slices.IndexFunc(names, func(name string) bool { _, err := exec.LookPath(name); return err == nil })
	return s.Program.Or(names[max(i, 0)])
}

// run is runBytes for a program that prints text.
func (s source) run(ctx context.Context, line []string, env ...string) ([]byte, diag.List) {
	out, ds := s.runBytes(ctx, line, env...)
	if out = codec.UTF8(out); !utf8.Valid(out) { // a secret keeps its line ends
		return nil, s.errorf("The output of %s isn't UTF-8 text. %s", line[0], useBase64)
	}
	return out, ds
}

// runBytes returns the standard output of a program. The block's environment overrides env.
func (s source) runBytes(ctx context.Context, line []string, env ...string) ([]byte, diag.List) {
	for _, name := range slices.Sorted(maps.Keys(s.Environment.V)) {
		env = append(env, name+"="+s.Environment.V[name])
	}
	key := fmt.Sprintf("%q %q %q", s.dir, env, line)
	out, done := s.outputs[key]
	if !done {
		if s.outputs == nil {
			s.outputs = map[string]output{}
		}
		out = s.execute(ctx, line, env)
		s.outputs[key] = out
	}
	if out.problem != "" {
		return nil, s.errorf("%s\n\nTo run without this source, set the variable with -var-file.", out.problem)
	}
	return out.text, nil
}

// execute runs a program without input. It stays in the foreground, so it can prompt on the terminal.
func (s source) execute(ctx context.Context, line, env []string) output {
	limit := config.FromTimeout
	if s.Timeout.Set {
		limit = s.Timeout.V.Duration
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	stdout, stderr := &bounded{full: cancel}, &bounded{full: cancel}
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = s.dir, slices.Concat(s.Environ, env), stdout, stderr
	cmd.WaitDelay = 5 * time.Second // an agent that the program starts may keep the pipes open
	err, problem := cmd.Run(), ""
	switch {
	case len(stdout.text) > limits.MostBytes || len(stderr.text) > limits.MostBytes:
		return output{problem: fmt.Sprintf("%s printed more than %d MB. Select less.", line[0], limits.MostBytes>>20)}
	case err == nil || errors.Is(err, exec.ErrWaitDelay):
		return output{text: stdout.text}
	case errors.Is(err, exec.ErrNotFound) && strings.Contains(line[0], " "):
		problem = "There is no program of this name. clusterform runs no shell: write each argument as its own " +
			`string, or use ["sh", "-c", "…"].`
	case errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist):
		problem = "The program " + line[0] + " wasn't found. Install it, or correct its name or PATH."
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		problem = fmt.Sprintf("%s didn't finish within %s. If it waits for a login, log in first; "+
			"otherwise raise timeout.", line[0], limit)
	default:
		problem = fmt.Sprintf("%s failed (%v).", line[0], err)
	}
	return output{problem: problem + quoted(stderr.text)}
}

// quoted introduces the first lines of a program's error output.
func quoted(stderr []byte) string {
	const mostLines, mostBytes = 20, 4096
	text := strings.ToValidUTF8(string(stderr[:min(len(stderr), mostBytes)]), "")
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(l string) bool { return strings.TrimSpace(l) == "" })
	if len(lines) == 0 {
		return ""
	}
	return " It printed:\n\n  " + strings.Join(lines[:min(len(lines), mostLines)], "\n  ")
}

// bounded collects output, and calls full when there is more than the limit of a file.
type bounded struct {
	text []byte
	full func()
}

func (b *bounded) Write(p []byte) (int, error) {
	if b.text = append(b.text, p...); len(b.text) > limits.MostBytes {
		b.full()
		return 0, limits.ErrTooLarge
	}
	return len(p), nil
}
