package app

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/providers/onhost/wire/fetch"
	"github.com/clusterform/clusterform/steps"
)

// Files are those that a task gets in its Sandbox before it starts.
type Files []fetch.File

func (fs *Files) FromCty(v cty.Value) error {
	if v.Type() == cty.String {
		v = cty.TupleVal([]cty.Value{v})
	}
	invalid := errors.New("expected a list of URLs, or of objects with uri, path, extract and executable")
	if !isList(v) {
		return invalid
	}
	for _, item := range v.AsValueSlice() {
		var f fetch.File
		text, _ := ctyjson.Marshal(item, item.Type()) // without a text, both decoders fail
		strict := json.NewDecoder(bytes.NewReader(text))
		strict.DisallowUnknownFields()
		if json.Unmarshal(text, &f.URI) == nil {
			f.Extract = true
			f.Executable = f.Format() == fetch.Plain || f.Format() == fetch.Gzip
		} else if strict.Decode(&f) != nil {
			return invalid
		}
		*fs = append(*fs, f)
	}
	return nil
}

// Problem says why a platform that downloads by these schemes can't fetch one of the files; "" if it can. It quotes
// no URL, which may have a password.
func (fs Files) Problem(schemes ...string) string {
	for _, f := range fs {
		switch u, err := url.Parse(f.URI); {
		case f.OnHost() == "" && (err != nil || u.Host == "" || !slices.Contains(schemes, u.Scheme)):
			return fmt.Sprintf("fetch needs an absolute path on the host, or a valid URL (%s). Other files "+
				"must be in the image.", strings.Join(schemes, ", "))
		case !filepath.IsLocal(f.Name()):
			return "fetch needs a URL that ends with a file name, or a path within the working directory."
		}
	}
	return ""
}

// OnHost returns the paths of those that are copied from the host.
func (fs Files) OnHost() (paths []string) {
	for _, f := range fs {
		if p := f.OnHost(); p != "" && !slices.Contains(paths, p) {
			paths = append(paths, p)
		}
	}
	return paths
}

// Script returns the lines for a shell that fetch the files into its working directory.
func (fs Files) Script() string {
	lines := []string{"set -e"}
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	for _, f := range fs {
		name := steps.Quote("./" + f.Name())
		if dir := path.Dir(f.Name()); dir != "." {
			add("mkdir -p %s", steps.Quote("./"+dir))
		}
		if f.OnHost() != "" {
			add("cp %s %s", steps.Quote(fetch.HostFiles+f.OnHost()), name)
		} else {
			add("wget -q -O %s %s", name, steps.Quote(f.URI))
		}
		switch format := f.Format(); {
		case f.Executable:
			add("chmod +x %s", name)
		case format == fetch.Zip:
			add("unzip -oq %s", name)
		case format == fetch.Gzip:
			add("gunzip -c %s > %s", name, steps.Quote("./"+f.Unzipped()))
		case format != fetch.Plain:
			add("tar -xf %s", name)
		}
	}
	return strings.Join(lines, "\n")
}
