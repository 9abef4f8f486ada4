// Command generate builds the programs for hosts and images, so that the next build of clusterform embeds them.
// It fails unless each has its locked digest.
//
// With -lock, it instead updates the lock file after a change of their source, modules or locked toolchain.
package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/providers/onhost"
)

const module = "github.com/clusterform/clusterform/"

var sources = []*programs.Source{entrypoint.Renderer, entrypoint.Tester, onhost.Program}

func main() {
	log.SetFlags(0)
	lock := flag.Bool("lock", false, "update the lock file")
	flag.Parse()
	write := writePrograms
	if *lock {
		write = writeLocks
	}
	dir, err := goList("-f", "{{.Dir}}", module+"plan/programs")
	if err == nil {
		err = write(context.Background(), dir[0])
	}
	if err != nil {
		log.Fatal(err)
	}
}

func writePrograms(ctx context.Context, dir string) error {
	old, _ := filepath.Glob(filepath.Join(dir, filepath.Dir(programs.LockFile), "*.gz"))
	for _, file := range old {
		if err := os.Remove(file); err != nil {
			return err
		}
	}
	for _, s := range sources {
		for _, arch := range slices.Sorted(maps.Keys(s.Lock().Files)) {
			p := s.For(arch)
			log.Printf("Building the %s", p)
			content, err := p.Build(ctx)
			if err != nil {
				return err
			}
			var packed bytes.Buffer
			w := gzip.NewWriter(&packed)
			_, err = w.Write(content)
			err = errors.Join(err, w.Close(), os.WriteFile(filepath.Join(dir, p.Packed()), packed.Bytes(), 0o644))
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func writeLocks(ctx context.Context, dir string) (err error) {
	locks := map[string]programs.Lock{}
	for _, s := range sources {
		if locks[s.Package()], err = newLock(ctx, s); err != nil {
			return err
		}
	}
	text, err := json.MarshalIndent(locks, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, programs.LockFile), append(text, '\n'), 0o644)
}

// newLock keeps the toolchain and the architectures.
func newLock(ctx context.Context, s *programs.Source) (l programs.Lock, err error) {
	l = s.Lock()
	old := l.Files
	l.Source, l.Files = s.Digest(), programs.Files{}
	if l.Modules, err = modulesOf(s); err != nil {
		return l, err
	}
	for _, arch := range slices.Sorted(maps.Keys(old)) {
		log.Printf("Building the %s", s.For(arch))
		content, err := s.Compile(ctx, l, arch)
		if err != nil {
			return l, err
		}
		l.Files[arch] = programs.FileOf(content)
	}
	if s == onhost.Program && !maps.Equal(old, l.Files) {
		l.Earlier = append(l.Earlier, programs.Version{Files: old, Outdated: map[string]string{}})
		log.Printf(`Hosts keep their version. If they need this one, fill in the last "outdated" in plan/programs/%s.`,
			programs.LockFile)
	}
	return l, nil
}

// modulesOf returns the lines of the project's go.sum that a program needs.
func modulesOf(s *programs.Source) ([]string, error) {
	const sums = "{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}} {{.Sum}}\n" +
		"{{.Path}} {{.Version}}/go.mod {{.GoModSum}}{{end}}{{end}}"
	lines, err := goList("-deps", "-f", sums, module+s.Package())
	slices.Sort(lines)
	return slices.Compact(lines), err
}

func goList(args ...string) (lines []string, err error) {
	cmd := exec.Command("go", append([]string{"list"}, args...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOOS=linux", "CGO_ENABLED=0"), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), nil
}
