package steps

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"path"
	"strings"
)

// octal renders the bits of a mode as chmod wants them; see WriteFile.Mode.
func octal(m fs.FileMode) string { return fmt.Sprintf("%04o", uint32(m)&0o7777) }

func owner(user, group string) string { return user + ":" + group }

func (o WriteFile) script() (string, error) {
	if err := checkPath(o.Path); err != nil {
		return "", err
	}
	if len(path.Base(o.Path)) > 220 {
		return "", fmt.Errorf("the file name of %s is too long", o.Path)
	}
	var b strings.Builder
	b.WriteString(keep(o.Path, o.Backup))
	fmt.Fprintf(&b, "cf_begin %s\n", word(o.Path))
	mode := uint32(o.Mode) & 0o7777
	// A mode without execute and special bits comes from the umask, which
	// saves a process per file. A secret must be nobody else's from its
	// first byte, also where a default ACL overrules the umask.
	chmod := mode&^0o666 != 0 || o.Secret.IsSet() && o.Content == nil
	owned := o.Owner != "" || o.Group != ""
	bits, account := octal(o.Mode), word(owner(o.Owner, o.Group))
	if o.KeepsPrivate {
		fmt.Fprintf(&b, "cf_bits=%s cf_account=%s\ncf_keep_private %s\n", bits, account, word(o.Path))
		bits, account, chmod = `"$cf_bits"`, `"$cf_account"`, true
	}
	if chmod {
		b.WriteString("umask 077\n")
	} else {
		fmt.Fprintf(&b, "umask %04o\n", 0o777&^mode)
	}
	switch {
	case o.Content != nil:
		fmt.Fprintf(&b, "%s >\"$cf_t\" || cf_full\n", emit(o.Content))
	case o.Secret.IsSet():
		b.WriteString("printf '' >\"$cf_t\" && chmod 600 -- \"$cf_t\" || cf_full\n")
		fmt.Fprintf(&b, "%s >>\"$cf_t\" || cf_full\n", emit([]byte(o.Secret.Reveal())))
	case o.Upload != nil:
		if !isDigest(o.Upload.Digest) {
			return "", fmt.Errorf("the upload to %s has no SHA-256", o.Path)
		}
		meta := fmt.Sprintf("chmod %s -- \"$cf_p\"", bits)
		if owned {
			meta = fmt.Sprintf("chown -- %s \"$cf_p\" && %s", account, meta)
		}
		if o.Validate != "" {
			// What is there was validated when it was put there.
			meta += " || exit 1"
		}
		fmt.Fprintf(&b, "if ! cf_staged %s; then %s; exit; fi\n", o.Upload.Digest, meta)
	default:
		b.WriteString("printf '' >\"$cf_t\" || cf_full\n")
	}
	if owned {
		fmt.Fprintf(&b, "cf_own %s \"$cf_t\" || cf_undone 'its owner cannot be set'\n", account)
	}
	if chmod {
		fmt.Fprintf(&b, "chmod %s -- \"$cf_t\" || cf_undone 'its mode cannot be set'\n", bits)
	}
	if o.Validate != "" {
		check := strings.ReplaceAll(o.Validate, "%s", `"$cf_t"`)
		fmt.Fprintf(&b, "( set +C; eval %s ) || cf_undone \"the validation command ended with status $?\"\n", Quote(check))
	}
	b.WriteString("cf_flush\ncf_rename")
	return b.String(), nil
}

func isDigest(s string) bool {
	b, err := hex.DecodeString(s)
	return err == nil && len(b) == sha256.Size && strings.ToLower(s) == s
}

func (o SetMeta) script() (string, error) {
	var parts []string
	if o.Owner != "" || o.Group != "" {
		parts = append(parts, fmt.Sprintf("chown -h -- %s %s", word(owner(o.Owner, o.Group)), word(o.Path)))
	}
	if o.SetMode {
		// With fewer than five digits, GNU chmod leaves the set-group-ID bit of a directory.
		parts = append(parts, fmt.Sprintf("chmod 0%s -- %s", octal(o.Mode), word(o.Path)))
	}
	return cmp.Or(strings.Join(parts, " && "), ":"), checkPath(o.Path)
}

func (o Remove) script() (string, error) {
	format := "rm -f -- %s"
	if o.OnlyEmpty {
		format = "if [ -d %s ]; then rmdir -- %[1]s 2>/dev/null || :; fi"
	} else if o.Recursive {
		format = "rm -rf -- %s"
	}
	return keep(o.Path, o.Backup) + fmt.Sprintf(format, word(o.Path)), checkPath(o.Path)
}

func (o SetAside) script() (string, error) {
	return "cf_set_aside " + word(o.Path) + " " + word(o.To), checkPath(o.Path, o.To)
}

func (o Sweep) script() (string, error) {
	return "cf_sweep " + word(o.Path) + words(o.Keep), checkPath(o.Path)
}

func (o MakeDir) script() (string, error) {
	if o.Mode == 0 {
		return fmt.Sprintf("[ -d %s ] || cf_mkdir %[1]s", word(o.Path)), checkPath(o.Path)
	}
	return "cf_dir" + words([]string{o.Path, octal(o.Mode), owner(o.Owner, o.Group)}), checkPath(o.Path)
}

func (o MakeLink) script() (string, error) {
	if o.Target == "" || strings.ContainsRune(o.Target, 0) {
		return "", cmp.Or(checkPath(o.Path), fmt.Errorf("the link %s has no valid target", o.Path))
	}
	return fmt.Sprintf("cf_link %s %s", word(o.Path), word(o.Target)), checkPath(o.Path)
}

func (o Copy) script() (string, error) {
	script := fmt.Sprintf("cf_copy %s %s", word(o.From), word(o.To))
	if o.IfAbsent {
		script = fmt.Sprintf("[ -e %s ] || [ -L %[1]s ] || %s", word(o.To), script)
	}
	return keep(o.To, o.Backup) + script, checkPath(o.From, o.To)
}

func (o CopyAll) script() (string, error) {
	if o.IfAbsent {
		return fmt.Sprintf("cf_copy_dir %s %s", word(o.From), word(o.To)), checkPath(o.From, o.To)
	}
	return "cf_copy_all" + words([]string{o.From, o.To, kept(o.To + "/")}), checkPath(o.From, o.To)
}

// compileExpander renders the parts one after the other, each in a shell of its
// own; the first failure ends it.
func compileExpander(o Expander) (string, error) {
	ops, err := o.Expand()
	if err != nil {
		return "", err
	}
	var b strings.Builder
	for _, op := range ops {
		if w, ok := op.(WriteFile); ok && w.Upload != nil {
			return "", fmt.Errorf("%s: parts of an operation can't upload", o.Describe())
		}
		script, err := CompileOp(op)
		if err != nil {
			return "", fmt.Errorf("%s: %w", op.Describe(), err)
		}
		fmt.Fprintf(&b, "(\n%s\n) || exit\n", script)
	}
	return b.String(), nil
}
