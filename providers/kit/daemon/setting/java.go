package setting

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
)

// Heap is the name of the option for the largest heap. Its value is in megabytes.
const Heap = "-Xmx"

var (
	sizeOption = lazy.Compile(`^(-Xm[xsn]|-Xss|-XX:MaxHeapSize=)(\d+)([kKmMgGtT]?)$`)
	shifts     = map[string]int{"k": 10, "m": 20, "g": 30, "t": 40}
	// javaVariables hold options that start scripts pass to Java (ZooKeeper's bin/zkServer.sh, sbt-native-packager).
	javaVariables = []string{"JAVA_OPTS", "JVMFLAGS", "SERVER_JVMFLAGS"}
	classPaths    = []string{"-cp", "-classpath", "--class-path"}
	// twoWords are options whose value may be the next word (the manual of the java command).
	twoWords = []string{"--add-opens", "--add-exports", "--add-reads", "--add-modules", "--module-path",
		"--patch-module"}
)

// HoldsJavaOptions reports whether the value of a variable is a list of options for Java.
func HoldsJavaOptions(variable string) bool { return slices.Contains(javaVariables, variable) }

// Java reads options of the Java virtual machine. Of several values for a size or a property, the last
// one counts.
func Java(words ...string) (out List) {
	for ; len(words) > 0; words = words[1:] {
		word := words[0]
		if slices.Contains(twoWords, word) && len(words) > 1 {
			words = words[1:]
			word += "=" + words[0]
		}
		s := javaOption(word)
		single := strings.HasPrefix(word, "-D") || sizeOption.MatchString(word)
		out = out.Without(func(o Setting) bool { return o.Name == s.Name && (single || o.Value == s.Value) })
		out = append(out, s)
	}
	return out
}

func javaOption(word string) Setting {
	if m := sizeOption.FindStringSubmatch(word); m != nil {
		n, _ := strconv.ParseInt(m[2], 10, 64)
		n <<= shifts[strings.ToLower(m[3])]
		name := strings.Replace(m[1], "-XX:MaxHeapSize=", Heap, 1)
		if name == Heap {
			n >>= 20
		}
		return Setting{Kind: OfJava, Name: name, Value: strconv.FormatInt(n, 10), Text: word, Raw: word}
	}
	if !strings.HasPrefix(word, "-") { // a file of options, or the rest of a value with a space
		return opaque(OfJava, word, "a word among the Java options")
	}
	name, value, _ := strings.Cut(word, "=")
	s := pair(OfJava, name, value)
	s.Raw = word
	return s
}

// JavaCommand reads a command line up to its main class or jar; ok is false if it doesn't run Java.
func JavaCommand(args []string) (options List, classPath []string, ok bool) {
	if len(args) == 0 || path.Base(args[0]) != "java" {
		return nil, nil, false
	}
	var words []string
	for args = args[1:]; len(args) > 1 && args[0] != "-jar" && strings.IndexAny(args[0], "-@") == 0; args = args[1:] {
		switch word := args[0]; {
		case slices.Contains(classPaths, word):
			args = args[1:]
			classPath = strings.FieldsFunc(args[0], func(r rune) bool { return r == ':' })
		case slices.Contains(twoWords, word):
			args = args[1:]
			words = append(words, word, args[0])
		default:
			words = append(words, word)
		}
	}
	return Java(words...), classPath, true
}

// DefaultHeap is the heap of a process without -Xmx, on a host with this many bytes of memory: a quarter
// of them, unless an option says otherwise (Java's guide to garbage collection, "Ergonomics").
func DefaultHeap(options List, memory int64) Setting {
	share, _ := options.Last("-XX:MaxRAMPercentage")
	percent, err := strconv.ParseFloat(share.Value, 64)
	if err != nil {
		percent = 25
	}
	initial, _ := options.Last("-Xms")
	least, _ := strconv.ParseInt(initial.Value, 10, 64)
	megabytes := strconv.FormatInt(max(least, int64(float64(memory)*percent/100))>>20, 10)
	return Setting{Kind: OfJava, Name: Heap, Value: megabytes, Implied: true,
		Text: "Java's default heap of " + megabytes + " MB"}
}
