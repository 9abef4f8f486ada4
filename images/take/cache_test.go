package take

import (
	"encoding/binary"
	"strings"
	"testing"
)

// cacheOf is a cache of the loader that lists these files.
func cacheOf(files ...string) string {
	head, names := make([]byte, cacheHeader+cacheEntry*len(files)), ""
	copy(head, cacheMagic)
	binary.LittleEndian.PutUint32(head[cacheCount:], uint32(len(files)))
	for i, file := range files {
		binary.LittleEndian.PutUint32(head[cacheHeader+i*cacheEntry+cacheFile:], uint32(len(head)+len(names)))
		name := len(head) + len(names) + strings.LastIndex(file, "/") + 1
		binary.LittleEndian.PutUint32(head[cacheHeader+i*cacheEntry+cacheName:], uint32(name))
		names += file + "\x00"
	}
	return string(head) + names
}

func wantListed(t *testing.T, image memory, want ...string) {
	t.Helper()
	table, ok := readCacheTable(image[loaderCache])
	if !ok {
		t.Fatalf("the cache is %q", image[loaderCache])
	}
	var got []string
	table.only(func(file string) bool { got = append(got, file); return true })
	if strings.Join(got, " ") != strings.Join(want, " ") {
		t.Errorf("the cache lists %q, want %q", got, want)
	}
}

func TestFindLibrary(t *testing.T) {
	const libc, zlib, unused, local = lib + "libc.so.6", lib + "libz.so.1", lib + "libunused.so.1", "/opt/lib/liba.so"
	from := python.plus(memory{"/usr/lib/python3.11/lib-dynload/_ctypes.so": library(""),
		"/sbin": "-> usr/sbin", "/usr/sbin/ldconfig": so{}.file(), loaderCache: cacheOf(zlib, unused, libc, local),
		"/etc/ld.so.conf": "/opt/lib", local: library(""), "/usr/bin/app": program("liba.so")})
	step := func(from, to memory, r Request) memory {
		files, _ := made(t, from, mustSelect(t, r, stage(from), Target{Files: to}))
		return to.plus(files)
	}
	takePython := Request{Programs: list("python3")}
	image := step(from, memory{}, takePython)
	if image["/sbin"] == "" || image["/usr/sbin/ldconfig"] == "" {
		t.Error("/sbin/ldconfig is missing")
	}
	wantListed(t, image, libc)
	image = step(from, image, Request{Paths: list(zlib)})
	wantListed(t, image, zlib, libc)
	wantListed(t, step(from, image, Request{Programs: list("app")}), zlib, unused, libc, local)
	other := from.plus(memory{loaderCache: cacheOf(local)})
	wantListed(t, step(other, image, Request{Programs: list("app")}), local)

	// The target's own cache and /sbin stay.
	wantListed(t, step(from, memory{loaderCache: cacheOf(unused)}, takePython), unused)
	step(from, memory{"/sbin/init": "init"}, takePython)

	if got := step(from.plus(memory{"/usr/sbin/ldconfig": "#!/bin/sh"}), memory{}, takePython); got["/sbin"] != "" {
		t.Error("a script is taken without its shell")
	}
	for size := range len(from[loaderCache]) - 1 {
		step(from.plus(memory{loaderCache: from[loaderCache][:size+1]}), memory{}, takePython)
	}
}

func TestLibrariesAreFoundAsTheLoaderDoes(t *testing.T) {
	const built = "/usr/local/lib64/libz.so.1"
	for name, c := range map[string]struct {
		stage memory
		want  string
	}{
		"only the cache knows the directory": {memory{"/usr/bin/app": program("liba.so"), "/opt/x/liba.so": library(""),
			loaderCache: cacheOf("/opt/x/liba.so")}, "/opt/x/liba.so " + loaderCache},
		"the distribution has the same name": {memory{"/usr/bin/app": program("libz.so.1"), built: library(""),
			loaderCache: cacheOf(built, lib+"libz.so.1")}, built + " " + loaderCache},
		"Debian's loader doesn't search lib64": {memory{"/usr/bin/app": program("liba.so"),
			"/usr/lib64/liba.so": library(""), loaderCache: cacheOf("/usr/lib64/liba.so")}, "/usr/lib64/liba.so " + loaderCache},
		"a listed file is gone": {memory{"/usr/bin/app": program("libz.so.1"), loaderCache: cacheOf(built)},
			lib + "libz.so.1 " + lib + "libz.so.1.2"},
		"$LIB": {memory{"/usr/bin/app": so{interp: ld, needs: "liba.so libc.so.6", runpath: "/opt/$LIB"}.file(),
			"/opt/lib/x86_64-linux-gnu/liba.so": library("")}, "/opt/lib/x86_64-linux-gnu/liba.so"},
	} {
		t.Run(name, func(t *testing.T) {
			from := debian.plus(c.stage)
			got, _ := made(t, from, mustSelect(t, Request{Programs: list("app")}, stage(from), Target{}))
			wantFiles(t, got, "/usr/bin/app "+c.want+glibc)
		})
	}
}
