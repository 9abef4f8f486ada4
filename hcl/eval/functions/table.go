// Package functions holds the functions of the language, under the names that
// users of Terraform know, each with a sentence, an example and its result (a
// test evaluates all of them).
//
// All of them are pure: the same arguments and files give the same value, so
// there is no timestamp, uuid or bcrypt. It imports go-cty, the contract of the
// providers (for the sensitive mark), plan/limits and images/commit, and nothing else of the project. Start
// reading at Table; the documentation is in docs.go.
package functions

import (
	"io/fs"

	yaml "github.com/zclconf/go-cty-yaml"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"

	"github.com/hashicorp/hcl/v2/ext/tryfunc"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// Env is what functions may know about the module that calls them.
type Env struct {
	// Dir is the directory that relative paths start from, absolute.
	Dir string
	// FS serves relative paths instead of Dir, for a module that is not in
	// the file system.
	FS fs.FS
	// Files remembers what was read, for the digest of a configuration.
	Files *Files
	// Secret is told about every value that becomes sensitive; may be nil.
	Secret func(cty.Value)
	// Watch returns a template that tells of the sensitive values that it computes; may be nil.
	Watch func(hclsyntax.Expression) hclsyntax.Expression
	// Home is what ~ stands for, "" when there is no home.
	Home string
}

// Table returns all functions for a module.
func Table(e Env) map[string]function.Function {
	t := map[string]function.Function{
		"abs": stdlib.AbsoluteFunc, "ceil": stdlib.CeilFunc, "floor": stdlib.FloorFunc, "log": stdlib.LogFunc,
		"max": stdlib.MaxFunc, "min": stdlib.MinFunc, "parseint": stdlib.ParseIntFunc, "pow": stdlib.PowFunc,
		"signum": stdlib.SignumFunc, "sum": sumFunc,

		"chomp": stdlib.ChompFunc, "endswith": endsWithFunc, "format": stdlib.FormatFunc, "formatlist": stdlib.FormatListFunc,
		"indent": stdlib.IndentFunc, "join": stdlib.JoinFunc, "lower": stdlib.LowerFunc, "regex": stdlib.RegexFunc,
		"regexall": stdlib.RegexAllFunc, "replace": replaceFunc, "split": stdlib.SplitFunc, "startswith": startsWithFunc,
		"strcontains": strContainsFunc, "strrev": stdlib.ReverseFunc, "substr": stdlib.SubstrFunc, "title": stdlib.TitleFunc,
		"trim": stdlib.TrimFunc, "trimprefix": stdlib.TrimPrefixFunc, "trimspace": stdlib.TrimSpaceFunc,
		"trimsuffix": stdlib.TrimSuffixFunc, "upper": stdlib.UpperFunc,

		"alltrue": allTrueFunc, "anytrue": anyTrueFunc, "chunklist": stdlib.ChunklistFunc, "coalesce": coalesceFunc,
		"coalescelist": stdlib.CoalesceListFunc, "compact": stdlib.CompactFunc, "concat": stdlib.ConcatFunc,
		"contains": containsFunc, "distinct": distinctFunc, "element": stdlib.ElementFunc,
		"flatten": stdlib.FlattenFunc, "index": indexFunc, "keys": stdlib.KeysFunc, "length": lengthFunc,
		"lookup": lookupFunc, "matchkeys": matchKeysFunc, "merge": stdlib.MergeFunc, "one": oneFunc,
		"range": stdlib.RangeFunc, "reverse": stdlib.ReverseListFunc, "setintersection": stdlib.SetIntersectionFunc,
		"setproduct": stdlib.SetProductFunc, "setsubtract": stdlib.SetSubtractFunc, "setunion": stdlib.SetUnionFunc,
		"slice": stdlib.SliceFunc, "sort": stdlib.SortFunc, "transpose": transposeFunc, "values": stdlib.ValuesFunc,
		"zipmap": stdlib.ZipmapFunc,

		"base64decode": base64DecodeFunc, "base64encode": base64EncodeFunc, "base64gzip": base64GzipFunc,
		"csvdecode":  decoding(stdlib.CSVDecodeFunc, semicolons),
		"jsondecode": decoding(stdlib.JSONDecodeFunc, jsonMistake), "jsonencode": stdlib.JSONEncodeFunc,
		"urlencode": urlEncodeFunc, "yamldecode": decoding(yaml.YAMLDecodeFunc, nil), "yamlencode": yaml.YAMLEncodeFunc,

		"formatdate": stdlib.FormatDateFunc, "timeadd": stdlib.TimeAddFunc, "timecmp": timeCmpFunc,

		"cidrhost": cidrHostFunc, "cidrnetmask": cidrNetmaskFunc, "cidrsubnet": cidrSubnetFunc, "cidrsubnets": cidrSubnetsFunc,

		"can": tryfunc.CanFunc, "try": tryfunc.TryFunc,
		"tobool": stdlib.MakeToFunc(cty.Bool), "tonumber": stdlib.MakeToFunc(cty.Number), "tostring": stdlib.MakeToFunc(cty.String),
		"tolist": stdlib.MakeToFunc(cty.List(cty.DynamicPseudoType)), "tomap": stdlib.MakeToFunc(cty.Map(cty.DynamicPseudoType)),
		"toset": stdlib.MakeToFunc(cty.Set(cty.DynamicPseudoType)), "type": typeFunc,
		"sensitive": sensitiveFunc(e), "nonsensitive": nonsensitiveFunc, "issensitive": isSensitiveFunc,

		"uuidv5": uuidV5Func,
	}
	for name, check := range growth {
		t[name] = bounded(t[name], check)
	}
	for name, f := range t {
		t[name] = linear(f, conversions[name])
	}
	addHashes(t, e)
	addFiles(t, e)
	return t
}
