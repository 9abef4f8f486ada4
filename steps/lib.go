package steps

import (
	"embed"
	"maps"
	"slices"
	"strings"
	"sync"
)

//go:embed lib/*.sh
var libFS embed.FS

// library holds the shell functions of lib/ by name, without comments and
// indentation: they travel with every message. No text over several lines begins
// one of them with a blank.
var library = sync.OnceValue(func() map[string]string {
	out := map[string]string{}
	files, _ := libFS.ReadDir("lib") // embedded files can always be read
	for _, f := range files {
		text, _ := libFS.ReadFile("lib/" + f.Name())
		name := ""
		for line := range strings.SplitSeq(string(text), "\n") {
			switch t := strings.TrimSpace(line); {
			case t == "" || strings.HasPrefix(t, "#"):
				continue
			case name == "":
				var ok bool
				if name, _, ok = strings.Cut(line, "() {"); !ok {
					panic("lib/" + f.Name() + ": a line outside a function: " + line)
				}
				fallthrough
			default:
				out[name] += strings.TrimLeft(line, " ") + "\n"
				if line == "}" || strings.HasSuffix(line, "; }") && strings.HasPrefix(line, name) {
					name = ""
				}
			}
		}
	}
	return out
})

// libUses has the functions that each function of the library calls.
var libUses = sync.OnceValue(func() map[string][]string {
	out := map[string][]string{}
	for name, text := range library() {
		libNames(text, func(n string) {
			if _, ok := library()[n]; ok && !slices.Contains(out[name], n) {
				out[name] = append(out[name], n)
			}
		})
	}
	return out
})

// libNames calls f with every word of a text that begins with cf_. It doesn't use a regular
// expression, which would be slow on the content of files in scripts.
func libNames(text string, f func(name string)) {
	for {
		i := strings.Index(text, "cf_")
		if i < 0 {
			return
		}
		inWord := i > 0 && isWord(text[i-1])
		text = text[i:]
		n := 0
		for n < len(text) && isWord(text[n]) {
			n++
		}
		if !inWord {
			f(text[:n])
		}
		text = text[n:]
	}
}

func isWord(c byte) bool {
	return c == '_' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
}

// Library returns the definitions of the library functions that the scripts
// call, directly or through one another, in a stable order. Each function is
// documented where it is defined, in lib/*.sh.
func Library(scripts ...string) string {
	need := map[string]bool{}
	var visit func(name string)
	visit = func(name string) {
		if _, ok := library()[name]; ok && !need[name] {
			need[name] = true
			for _, n := range libUses()[name] {
				visit(n)
			}
		}
	}
	for _, s := range scripts {
		libNames(s, visit)
	}
	var b strings.Builder
	for _, n := range slices.Sorted(maps.Keys(need)) {
		b.WriteString(library()[n])
	}
	return b.String()
}
