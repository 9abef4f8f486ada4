package minimal

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
)

// scriptEndings are the endings of the files that interpreters run, by their names without a version.
var scriptEndings = map[string][]string{
	"python": {".py", ".pyz"}, "node": {".js", ".mjs", ".cjs", ".ts"}, "java": {".jar", ".war"},
	"ruby": {".rb"}, "php": {".php", ".phar"}, "perl": {".pl"}, "lua": {".lua"}, "tclsh": {".tcl"},
	"dotnet": {".dll"}, "sh": {".sh"}, "bash": {".sh"},
}

// plainPath doesn't match options, code, patterns or lists of paths.
var plainPath = lazy.Compile(`^[\w./][\w./@+-]*$`)

// withoutScript are options after which an interpreter runs code or a module, or searches for the file.
var withoutScript = []string{"-c", "-e", "-m", "-r", "-C", "-S", "--require", "--import"}

// scriptOf returns the interpreter that a command starts, and the file that it runs; "" if unknown.
func scriptOf(argv []string) (interpreter, file string) {
	endings := scriptEndings[strings.TrimRight(path.Base(argv[0]), "0123456789.")]
	for i, word := range argv[1:] {
		switch {
		case endings == nil && word == "--" && i+2 < len(argv):
			return scriptOf(argv[i+2:])
		case endings == nil:
		case plainPath.MatchString(word) && slices.Contains(endings, path.Ext(word)):
			return argv[0], word
		case !strings.HasPrefix(word, "-"), slices.Contains(withoutScript, word):
			return "", ""
		}
	}
	return "", ""
}

// script looks for the file that the image's interpreter runs. It only warns, because a volume or a
// template may provide the file.
func (c *chain) script(argv []string) {
	interpreter, file := scriptOf(argv)
	if file == "" {
		return
	}
	if !path.IsAbs(file) {
		file = path.Join("/", c.t.config.Config.WorkingDir, file)
	}
	switch n, _ := c.t.lookup(file, true); {
	case strings.HasPrefix(file, "/run/"): // filled when a container starts
	case n == nil:
		c.add(Warning, "program", file,
			fmt.Sprintf("%s runs this file, which isn't in the image.%s", interpreter, c.elsewhere(file)),
			"Copy it into the final stage, or correct the path or workdir.")
	case c.closed(n) != nil || !c.user.may(n, 4):
		c.add(Warning, "program", file,
			fmt.Sprintf("%s runs this file, which the user %s can't read.", interpreter, c.user),
			"Change the owner or the mode of the file and its directories.")
	}
}
