// Command generate builds the programs for hosts and images, so that the next build of clusterform embeds them.
package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/providers/onhost"
)

const module = "github.com/clusterform/clusterform/"

var sources = []*programs.Source{entrypoint.Renderer, entrypoint.Full, entrypoint.Tester, onhost.Program}

func main() {
	log.SetFlags(0)
	dir, err := goList("-f", "{{.Dir}}", module+"plan/programs")
	if err == nil {
		err = writePrograms(context.Background(), dir[0])
	}
	if err != nil {
		log.Fatal(err)
	}
}

func writePrograms(ctx context.Context, dir string) error {
	old, _ := filepath.Glob(filepath.Join(dir, "built", "*.gz"))
	for _, file := range old {
		if err := os.Remove(file); err != nil {
			return err
		}
	}
	for _, s := range sources {
		for _, arch := range s.Architectures {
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

func goList(args ...string) (lines []string, err error) {
	cmd := exec.Command("go", append([]string{"list"}, args...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOOS=linux", "CGO_ENABLED=0"), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), nil
}
