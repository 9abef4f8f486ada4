package release

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
)

// ValueError says why a value does not fit its flag.
type ValueError struct {
	// Problem is a full sentence; it shows the value unless the flag is Secret.
	Problem string
	// Daemon is what the daemon itself would say; empty when it would take the
	// value at first and stop later, and when the flag is Secret.
	Daemon string
}

func (e *ValueError) Error() string { return e.Problem }

// Check reports whether the daemon would accept value for the flag; the error is a *ValueError.
// Unless the flag is a path, the daemon reads a file:/// value from the host when it starts, so it
// can't be checked here.
func (f Flag) Check(value string) error {
	got, err := f.Parse(value)
	if err != nil || got == nil {
		return err
	}
	bad := func(format string, args ...any) error {
		return &ValueError{Problem: fmt.Sprintf("The flag %q %s.", f.Name, fmt.Sprintf(format, args...))}
	}
	switch f.Type {
	case Enum:
		if !slices.Contains(f.Values, value) {
			return bad("takes %s, not %q", alternatives(f.Values), value)
		}
	case PathOrJSON:
		if problem := f.messageProblem(got.(json.RawMessage)); problem != "" {
			return bad("%s", problem)
		}
	case List:
		for item := range strings.SplitSeq(value, f.Separator) {
			same := func(v string) bool { return v == item || f.Name == "image_providers" && strings.EqualFold(v, item) }
			if len(f.Values) > 0 && !slices.ContainsFunc(f.Values, same) {
				return bad("lists %s, not %q", alternatives(f.Values), item)
			}
		}
	}
	if f.Percent {
		n, err := strconv.ParseFloat(strings.TrimSuffix(value, "%"), 64)
		if err != nil || !strings.HasSuffix(value, "%") || n < 0 || n > 100 {
			return bad("must be a percentage from 0%% to 100%%, such as 25%%, not %q", value)
		}
		return nil
	}
	if f.MaxLength > 0 && len(value) > f.MaxLength {
		return bad("must have at most %d characters; this has %d", f.MaxLength, len(value))
	}
	if n, ok := got.(int64); ok && f.PowerOfTwo && (n <= 0 || bits.OnesCount64(uint64(n)) != 1) {
		return bad("must be a power of two, not %s", value)
	}
	if f.Min != "" && f.compare(got, f.Min) < 0 {
		return bad("must be at least %s, not %s", f.Min, value)
	}
	if f.Max != "" && f.compare(got, f.Max) > 0 {
		return bad("must be at most %s, not %s", f.Max, value)
	}
	return nil
}

// Parse reads value as the loader of the daemon does: bool, int64, float64,
// time.Duration, Size (bytes), json.RawMessage (inline JSON) or string. It
// returns nil without an error when the value names a file with the content.
// The error is a *ValueError.
func (f Flag) Parse(value string) (any, error) {
	value = strings.TrimSpace(value)
	if strings.HasPrefix(value, "file://") && f.Type != Path {
		return nil, nil
	}
	if f.Type == PathOrJSON && strings.HasPrefix(value, "/") {
		return nil, nil
	}
	got, err := f.Read(value)
	if err != nil {
		return nil, f.refused(value, err)
	}
	return got, nil
}

// Read is Parse for content, after any file has been fetched; its errors are the
// daemon's own words and may show a piece of the value.
func (f Flag) Read(value string) (any, error) {
	switch f.Type {
	case Bool:
		return ParseBool(value)
	case Int:
		n, err := strconv.ParseInt(value, 10, 64)
		return n, conversion(err)
	case Float:
		n, err := strconv.ParseFloat(value, 64)
		return n, conversion(err)
	case Duration:
		return ParseDuration(value)
	case Bytes:
		return ParseBytes(value)
	case PathOrJSON:
		return parseJSON(value)
	}
	return value, nil
}

func (f Flag) refused(value string, err error) error {
	problem := fmt.Sprintf("Invalid value for the flag %q: expected %s", f.Name, f.Want())
	e := &ValueError{Problem: problem + "."}
	if !f.Secret {
		reason := strings.ToLower(err.Error()[:1]) + err.Error()[1:]
		e.Problem = fmt.Sprintf("%s, but %q isn't: %s.", problem, value, reason)
		e.Daemon = fmt.Sprintf("Failed to load flag '%s': Failed to load value '%s': %s", f.Name, value, err)
	}
	if mistake := diag.JSONMistake(value); f.Type == PathOrJSON && mistake != "" {
		e.Problem = fmt.Sprintf("%s. This value %s.", problem, mistake)
	}
	return e
}

// Want names what the flag takes, with an article and an example.
func (f Flag) Want() string {
	switch f.Type {
	case Enum:
		return alternatives(f.Values)
	case List:
		return fmt.Sprintf("a list joined by %q", f.Separator)
	}
	return cmp.Or(wants[f.Type], "text")
}

var wants = map[Type]string{
	Bool: "true or false", Int: "a whole number", Float: "a number",
	Duration: "a duration such as 30secs or 10mins", Bytes: "a size such as 512MB or 2GB",
	Path: "a path on the host", PathOrJSON: "JSON, or the path of a file that contains it", URL: "an address",
}

// errConversion is the daemon's own text for text that is no number.
const errConversion = daemonError("Failed to convert into required type")

func conversion(err error) error {
	if err != nil {
		return errConversion
	}
	return nil
}

// compare orders a parsed value and a limit of the table. A test checks that all limits can be read.
func (f Flag) compare(value any, limit string) int {
	other, _ := f.Parse(limit)
	switch x := value.(type) {
	case int64:
		return cmp.Compare(x, other.(int64))
	case float64:
		if math.IsNaN(x) { // no limit excludes it
			return 0
		}
		return cmp.Compare(x, other.(float64))
	case time.Duration:
		return cmp.Compare(x, other.(time.Duration))
	case Size:
		return cmp.Compare(x, other.(Size))
	}
	return 0
}

func parseJSON(value string) (json.RawMessage, error) {
	if at, invalid := diag.InvalidJSON([]byte(value)); invalid {
		return nil, fmt.Errorf("syntax error at line %d near: %s", 1+strings.Count(value[:at], "\n"), value[at:])
	}
	return []byte(strings.TrimSpace(value)), nil
}

func alternatives(list []string) string {
	q := make([]string, len(list))
	for i, v := range list {
		q[i] = strconv.Quote(v)
	}
	if len(q) < 2 {
		return strings.Join(q, "")
	}
	return strings.Join(q[:len(q)-1], ", ") + " or " + q[len(q)-1]
}
