// Package from reads the values of variables from the places that their from blocks name. It runs
// the user's own programs, so that their logins, key stores and settings apply. Output may be
// secret: it stays in memory, and no message quotes it. Start reading at Reader.Read.
package from

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/diag"
)

// Reader reads sources. It runs each command line once, so a value stays the same for a whole run,
// and a key is unlocked once. It is safe for concurrent use.
type Reader struct {
	Environ []string

	mu      sync.Mutex
	outputs map[string]output // by directory, environment and command line
}

// Read returns the value of a source. Relative paths start at dir. With offline, it runs no program,
// and returns cty.NilVal for sources that need one.
func (r *Reader) Read(ctx context.Context, f *config.From, dir string, offline bool) (cty.Value, diag.List) {
	s, read := source{r, f, dir, originals{}}, source.command
	if ds := check(f); ds != nil || offline && !s.isFile() {
		return cty.NilVal, ds
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case f.Terraform.Set:
		read = source.terraform
	case f.Ansible.Set:
		read = source.ansible
	case f.SOPS.Set:
		read = source.sops
	case f.Vault.Set:
		read = source.vault
	}
	v, ds := read(s, ctx)
	if ds.HasErrors() {
		return cty.NilVal, ds
	}
	v, more := s.field(v)
	if more == nil && !f.Terraform.Set && !f.Ansible.Set {
		more = s.checkExact(v)
	}
	return v, append(ds, more...)
}

var formats = []string{"text", "line", "json", "yaml", "base64"}

// check finds the mistakes in a block that its schema doesn't.
func check(f *config.From) diag.List {
	format := f.Format.Or("text")
	switch {
	case f.Command.Set && (len(f.Command.V) == 0 || f.Command.V[0] == ""):
		return diag.Errorf(f.At(), "Invalid value", `The command is empty. Write it like ["pass", "show", "prod/db"].`)
	case !slices.Contains(formats, format):
		return diag.Errorf(f.Format.At, "Invalid value", "Unknown format %q. Use one of: %s.",
			format, strings.Join(formats, ", "))
	case f.SOPS.Set && f.Format.Set && format != "base64":
		return diag.Errorf(f.Format.At, "Invalid value", `The only format for sops is "base64". Remove format.`)
	case f.Field.Set && format == "base64":
		return diag.Errorf(f.Field.At, "Invalid value", `format = "base64" takes the whole content. Remove field.`)
	case f.Command.Set && f.Field.Set && format != "json" && format != "yaml":
		return diag.Errorf(f.Field.At, "Invalid value", `Text has no fields. Set format = "json" or "yaml".`)
	case f.Version.Or(1) < 1:
		return diag.Errorf(f.Version.At, "Invalid value", "Versions of a secret begin at 1.")
	}
	return nil
}

// source is a from block that is being read.
type source struct {
	*Reader
	*config.From
	dir       string
	originals originals
}

func (s source) errorf(format string, args ...any) diag.List {
	return diag.Errorf(s.At(), "Source can't be read", format, args...)
}

func (s source) sops(ctx context.Context) (cty.Value, diag.List) {
	// Releases before 3.9 have no subcommand decrypt.
	if s.Format.V == "base64" {
		return s.runBase64(ctx, s.program("sops"), "--decrypt", "--", s.SOPS.V)
	}
	return s.runJSON(ctx, s.program("sops"), "--decrypt", "--output-type", "json", "--", s.SOPS.V)
}

func (s source) vault(ctx context.Context) (cty.Value, diag.List) {
	line := []string{s.program("vault", "bao"), "kv", "get", "-format=json"}
	if s.Version.Set {
		line = append(line, "-version="+strconv.Itoa(s.Version.V))
	}
	answer, ds := s.runJSON(ctx, append(line, "--", s.Vault.V)...)
	if ds != nil {
		return answer, ds
	}
	data := member(answer, "data")
	if !member(member(data, "metadata"), "version").IsNull() { // KV 2; KV 1 has no second level
		data = member(data, "data")
	}
	if data.IsNull() {
		return data, s.errorf("This version of the secret %s is deleted. Undelete it, or write a new version.",
			s.Vault.V)
	}
	return data, nil
}

func (s source) command(ctx context.Context) (cty.Value, diag.List) {
	line := s.Command.V
	switch s.Format.V {
	case "json":
		return s.runJSON(ctx, line...)
	case "base64":
		return s.runBase64(ctx, line...)
	}
	out, ds := s.run(ctx, line)
	if ds != nil {
		return cty.NilVal, ds
	}
	text := string(out)
	s.originals.add(text)
	switch s.Format.V {
	case "yaml":
		v, ds := config.ParseYAML(out, line[0])
		if ds != nil {
			ds = s.errorf("Line %d of the output of %s: %s", ds[0].Subject.Start.Line, line[0], ds[0].Detail)
		}
		return v, ds
	case "line":
		text, _, _ = strings.Cut(text, "\n")
	}
	if text = strings.TrimRight(text, "\r\n"); text == "" {
		return cty.NilVal, s.errorf(noValue, line[0])
	}
	return cty.StringVal(text), nil
}

const noValue = "%s succeeded, but printed no value. Run it by hand to check its output."

func (s source) runBase64(ctx context.Context, line ...string) (cty.Value, diag.List) {
	out, ds := s.runBytes(ctx, line)
	if ds == nil && len(out) == 0 {
		ds = s.errorf(noValue, line[0])
	}
	return cty.StringVal(base64.StdEncoding.EncodeToString(out)), ds
}

func (s source) runJSON(ctx context.Context, line ...string) (cty.Value, diag.List) {
	out, ds := s.run(ctx, line)
	if ds != nil {
		return cty.NilVal, ds
	}
	v, where := parseJSON(out)
	if where != "" {
		return v, s.errorf("The output of %s isn't valid JSON%s. Run it by hand to check its output.", line[0], where)
	}
	s.originals.addJSON(out)
	return v, nil
}

// parseJSON returns a value, or else where the text is invalid. The parser's own messages quote the text.
func parseJSON(text []byte) (v cty.Value, where string) {
	if err := guard.ShallowJSON(string(text)); err != nil {
		return cty.NilVal, " (" + err.Error() + ")"
	}
	if at, invalid := diag.InvalidJSON(text); invalid {
		return cty.NilVal, fmt.Sprintf(" in line %d", 1+bytes.Count(text[:at], []byte("\n")))
	}
	var simple ctyjson.SimpleJSONValue
	if json.Unmarshal(text, &simple) != nil {
		return cty.NilVal, " (it may have a key twice)"
	}
	return simple.Value, ""
}

// member returns an attribute of an object, null if there is none.
func member(v cty.Value, name string) cty.Value {
	if v.IsNull() || !v.Type().IsObjectType() || !v.Type().HasAttribute(name) {
		return cty.NullVal(cty.DynamicPseudoType)
	}
	return v.GetAttr(name)
}

// field returns the part of a document that the block selects.
func (s source) field(v cty.Value) (cty.Value, diag.List) {
	for _, name := range s.Field.V {
		whole, marks := v.Unmark()
		v = whole
		if !v.Type().IsObjectType() {
			return cty.NilVal, diag.Errorf(s.Field.At, "Unknown field",
				"The source has no field %q: the value at this level isn't an object. Correct field.", name)
		}
		if !v.Type().HasAttribute(name) {
			hint := " Its keys are not shown, because it is sensitive. Look them up in the source."
			if !s.Sensitive && len(marks) == 0 {
				hint = nearField(name, slices.Sorted(maps.Keys(v.Type().AttributeTypes())))
			}
			return cty.NilVal, diag.Errorf(s.Field.At, "Unknown field", "The source has no field %q.%s", name, hint)
		}
		v = v.GetAttr(name).WithMarks(marks)
	}
	return v, nil
}

func nearField(name string, known []string) string {
	if hint := diag.DidYouMean(name, known); hint != "" || len(known) == 0 {
		return hint
	}
	return " Use one of: " + diag.Listed(known, 12) + "."
}
