package steps

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Item is one script of a message: an operation, or a group of queries that one
// process answers.
type Item struct {
	// Script is POSIX sh. It runs in a subshell of its own, so that exit, cd,
	// set and variables in it concern nobody else, and it reaches that
	// subshell as one quoted word: a syntax error ends the item, never the
	// message. It may call the functions of the library (lib.go).
	Script string
	// Test says that Script is one command that asks the shell itself about
	// what earlier items did: it needs no process, and so no subshell. It must
	// not print, exit or change anything; its status is 0 or else 1.
	Test bool
	// Here says that Script runs in the session's shell itself, which saves the
	// host a process. It must not exit, exec or change anything but variables of
	// the library, and needs no protection from its own syntax.
	Here bool
	// After lists earlier items that must have succeeded; otherwise this one
	// is skipped.
	After []int
	Name  string // for people and tests; not sent
	// Step and Op say which operation of a batch this is; Op is -1 for what
	// no operation asked for (the ledger), Step is then -1 too.
	Step, Op int
	// Joint are operations that this item does in one go. Each has an item of its own
	// after it, which says how it ended.
	Joint []Part
}

// Message is what is sent to a shell session at once.
//
// It becomes a single compound command. A shell parses a compound command to
// its end before it runs any of it, and the end is a keyword, so a message that
// arrives in part is a syntax error at the end of input and no part of it runs.
type Message struct {
	Items []Item
	// Vars are set before the first item; the library reads cf_state,
	// cf_backup and cf_stage.
	Vars map[string]string
	// Unread runs when nobody reads the answer any more and the message therefore ends early.
	// It removes what items left for later ones.
	Unread string
	// Keep bounds what is kept of each output of an item: the end of it. 0 keeps all.
	Keep int
}

// Encode renders the message as shell text for the standard input of a
// long-lived sh. The nonce must be 32 hexadecimal digits, random, and new for
// every message: it frames the output. Items read an empty standard input and
// do not inherit descriptor 9, on which a session may hold its lock.
//
// Content and secrets are in the text only; they reach files and pipes through
// builtins and are never an argument of another process.
func (m Message) Encode(nonce string) []byte {
	var b strings.Builder
	b.WriteString("if :; then {\n")
	b.WriteString("cd /; umask 022; export LC_ALL=C\n")
	b.WriteString(`case :$PATH: in *:/sbin:*) ;; *) PATH=${PATH:-/usr/bin:/bin}:/usr/local/sbin:/usr/sbin:/sbin; export PATH ;; esac` + "\n")
	// A session that lost its reader ends here instead of going on unseen. With a
	// trap, the broken pipe does not end it before it has cleared up.
	unread := "exit 1"
	if m.Unread != "" {
		unread = "cf_u"
		fmt.Fprintf(&b, "trap : PIPE\ncf_u() { ( eval %s ) >/dev/null 2>&1; exit 1; }\n", Quote(m.Unread))
	}
	// The end marker of an item is sent with the next marker, because each write becomes a
	// packet.
	fmt.Fprintf(&b, "cf_m() { printf \"$cf_q\"'%s:%%s\\n' \"$1\" && printf \"$cf_q\"'%s:%%s\\n' \"$1\" >&2 || %s; cf_q=; }\n", nonce, nonce, unread)
	fmt.Fprintf(&b, "cf_q=; cf_z() { cf_q=\"%s:e:$1\\n\"; }\n", nonce)
	if len(nonce) >= 8 {
		fmt.Fprintf(&b, "cf_x=%s\n", word(nonce[:8]))
	}
	for _, k := range slices.Sorted(maps.Keys(m.Vars)) {
		fmt.Fprintf(&b, "%s=%s\n", k, word(m.Vars[k]))
	}
	scripts := make([]string, len(m.Items))
	for i, it := range m.Items {
		scripts[i] = it.Script
	}
	b.WriteString(Library(append(scripts, m.Unread)...))
	for i := 0; i < len(m.Items); {
		if m.Items[i].Test {
			i = m.encodeTests(&b, i)
			continue
		}
		script := m.Items[i].Script
		if !m.Items[i].Here {
			script = "( eval " + Quote(script) + " )"
		}
		run := fmt.Sprintf("cf_m b:%d; %s; cf_r%d=$?; cf_z \"%d:$cf_r%d\"", i, script, i, i, i)
		if have, want := m.condition(i); have == "" {
			b.WriteString(run + "\n")
		} else {
			fmt.Fprintf(&b, "case %s in %s) %s ;;\n*) cf_r%d=s; cf_m s:%d ;; esac\n", have, want, run, i, i)
		}
		i++
	}
	b.WriteString("cf_m z\n} </dev/null 9>&-; fi\n")
	return []byte(b.String())
}

// condition returns a shell word with the statuses of the items that the i-th comes after, and
// the text that it must equal.
func (m Message) condition(i int) (have, want string) {
	for _, a := range m.Items[i].After {
		if a < 0 || a >= i {
			panic(fmt.Sprintf("item %d comes after item %d", i, a))
		}
	}
	return succeeded(m.Items[i].After)
}

// succeeded returns a shell word with the statuses of items, and its text when all of them
// succeeded; "" for none.
func succeeded(items []int) (have, want string) {
	var h, w []string
	for _, a := range items {
		h = append(h, "$cf_r"+strconv.Itoa(a))
		w = append(w, "0")
	}
	return strings.Join(h, "."), strings.Join(w, ".")
}

// mostTests is how many tests one marker answers, see longestMarker.
const mostTests = 40

// encodeTests renders tests from i on, and returns where they end. One marker
// has all their statuses, a digit each; 2 is skipped.
func (m Message) encodeTests(b *strings.Builder, i int) int {
	first := i
	var answer strings.Builder
	for ; i < len(m.Items) && m.Items[i].Test && i < first+mostTests; i++ {
		run := fmt.Sprintf("if %s; then cf_r%d=0; else cf_r%d=1; fi", m.Items[i].Script, i, i)
		if have, want := m.condition(i); have != "" {
			run = fmt.Sprintf("case %s in %s) %s ;; *) cf_r%d=2 ;; esac", have, want, run, i)
		}
		b.WriteString(run + "\n")
		answer.WriteString("$cf_r" + strconv.Itoa(i))
	}
	fmt.Fprintf(b, "cf_m \"t:%d:%s\"\n", first, answer.String())
	return i
}

// Hello is what a session sends first. The answer (FindHello) proves that a
// POSIX shell is there; everything before it (noisy profiles, banners) is to be
// thrown away.
func Hello(nonce string) []byte {
	// Field 2 of stat may hold spaces; what follows its last parenthesis may
	// not: state, parent, process group, session.
	return []byte("if :; then {\n" +
		"cf_l=; read -r cf_l 2>/dev/null </proc/$$/stat\n" +
		"set -- ${cf_l##*') '}\n" +
		"printf '\\n%s:h:%s:%s:%s\\n' " + nonce + " \"$$\" \"${3:-0}\" \"${4:-0}\"\n" +
		"printf '\\n%s:h\\n' " + nonce + " >&2\n" +
		"}; fi\n")
}

// Shell is what a session says about itself; PGID and SID are 0 where the host
// has no /proc.
type Shell struct{ PID, PGID, SID int }

// FindHello looks for the answer to Hello in what has arrived on standard output
// so far. rest is what came after it.
func FindHello(nonce string, out []byte) (sh Shell, rest []byte, ok bool) {
	text := string(out)
	for from := 0; ; {
		i := strings.Index(text[from:], nonce+":h:")
		if i < 0 {
			return Shell{}, nil, false
		}
		start := from + i + len(nonce) + 3
		end := strings.IndexByte(text[start:], '\n')
		if end < 0 {
			return Shell{}, nil, false
		}
		if _, err := fmt.Sscanf(text[start:start+end], "%d:%d:%d", &sh.PID, &sh.PGID, &sh.SID); err == nil && sh.PID > 0 {
			return sh, out[start+end+1:], true
		}
		from = start
	}
}
