package cli

import (
	"errors"
	"io"
	"os"
	"regexp"
)

// These match the start of the files that commands write.
var (
	startOfPlan   = regexp.MustCompile(`^\{\s*"format_version"`)
	startOfMarkup = regexp.MustCompile(`^\s*<`)
)

// checkOverwrite refuses a file that has another kind of content. A mistyped flag must not destroy a configuration,
// a key or a backup.
func checkOverwrite(file string, start *regexp.Regexp) error {
	st, err := os.Stat(file)
	if err != nil || !st.Mode().IsRegular() || st.Size() == 0 {
		return nil
	}
	if stdout, err := os.Stdout.Stat(); err == nil && os.SameFile(st, stdout) {
		return nil
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, 512))
	if err == nil && !start.Match(head) {
		return errors.New("it exists, and has another kind of content; remove it, or name another file")
	}
	return err
}

// replacePage is replaceFile for HTML.
func replacePage(file string, text []byte) error {
	if err := checkOverwrite(file, startOfMarkup); err != nil {
		return err
	}
	return replaceFile(file, text, 0o644)
}
