// Command generate builds a program that clusterform embeds for every platform, and
// writes it to the directory binaries, with a list of what was built by which toolchain:
//
//	generate [-to DIRECTORY] [-gzip=false] PACKAGE PLATFORM...
//
// go generate must run it after every change to the source of such a program; the
// test beside it says so. The same source and toolchain give the same bytes on every machine.
package main

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

// sums lists the toolchain and a digest of the source in its first line, then a
// digest and a platform per line, of the programs before they are packed.
const sums = "SHA256SUMS"

func main() {
	log.SetFlags(0)
	dir := flag.String("to", "binaries", "directory for the programs")
	compress := flag.Bool("gzip", true, "compress the programs")
	flag.Parse()
	if flag.NArg() < 2 {
		log.Fatal("usage: generate [-to DIRECTORY] [-gzip=false] PACKAGE PLATFORM...")
	}
	if err := generate(*dir, flag.Arg(0), flag.Args()[1:], *compress); err != nil {
		log.Fatal(err)
	}
}

func generate(dir, source string, platforms []string, compress bool) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	from, err := origin(source)
	if err != nil {
		return err
	}
	list := from + "\n"
	for _, platform := range platforms {
		program, err := build(source, platform)
		if err != nil {
			return err
		}
		name, content := strings.ReplaceAll(platform, "/", "-"), program
		if compress {
			name += ".gz"
			if content, err = pack(program); err != nil {
				return err
			}
		}
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o644); err != nil {
			return err
		}
		list += line(program, platform)
	}
	return os.WriteFile(filepath.Join(dir, sums), []byte(list), 0o644)
}

// origin is what the programs are made by and from: the toolchain, and a digest of all
// files of the project that are compiled into them.
func origin(source string) (string, error) {
	const files = `{{if not .Standard}}{{$dir := .Dir}}{{range .GoFiles}}{{$dir}}/{{.}}{{"\n"}}{{end}}{{range .SFiles}}{{$dir}}/{{.}}{{"\n"}}{{end}}{{end}}`
	cmd := exec.Command("go", "list", "-deps", "-f", files, source)
	cmd.Env = append(os.Environ(), "GOOS=linux", "GOFLAGS=")
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("listing the files of %s: %w", source, err)
	}
	all := sha256.New()
	for file := range strings.Lines(string(out)) {
		file = strings.TrimSpace(file)
		if file == "" {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(all, "%s %d\n%s", filepath.Base(file), len(text), text)
	}
	return fmt.Sprintf("%s %x", runtime.Version(), all.Sum(nil)), nil
}

// line is the program's line in the list.
func line(program []byte, platform string) string {
	return fmt.Sprintf("%x  %s\n", sha256.Sum256(program), platform)
}

// build compiles the program for a platform. Everything that may change its bytes
// is set here, so that the caller's environment does not matter.
func build(source, platform string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "program")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "program")
	_, arch, _ := strings.Cut(platform, "/")
	cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w -buildid=", "-o", file, source)
	cmd.Env = append(os.Environ(),
		"CGO_ENABLED=0", "GOOS=linux", "GOARCH="+arch,
		// The oldest processors of each kind, so that one program does for all
		// variants of a platform.
		"GOAMD64=v1", "GO386=sse2", "GOARM=5", "GOARM64=v8.0", "GOPPC64=power8", "GORISCV64=rva20u64",
		"GOENV=off", "GOFLAGS=", "GOEXPERIMENT=", "GODEBUG=", "GOFIPS140=off", "GOWORK=off",
		"GOTOOLCHAIN="+runtime.Version(),
	)
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("building %s for %s: %w\n%s", source, platform, err, out)
	}
	return os.ReadFile(file)
}

// pack compresses with neither a name nor a time in the header.
func pack(program []byte) ([]byte, error) {
	var b bytes.Buffer
	w, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	if _, err := w.Write(program); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}
