package functions

// Doc describes a function: one sentence, and an example with its result, both
// as expressions. The examples of functions that read files use the files of
// testdata/.
type Doc struct {
	Name    string
	Group   string
	Text    string
	Example string
	Result  string
}

// Docs describes every function, by group and name.
func Docs() []Doc {
	var out []Doc
	for _, g := range groups {
		for _, d := range g.docs {
			d.Group = g.name
			out = append(out, d)
		}
	}
	return out
}

type group struct {
	name string
	docs []Doc
}

var groups = []group{
	{"numbers", numberDocs}, {"strings", stringDocs}, {"collections", collectionDocs}, {"encoding", encodingDocs},
	{"files", fileDocs}, {"dates", dateDocs}, {"hashes", hashDocs}, {"networks", networkDocs}, {"types", typeDocs},
}

var numberDocs = []Doc{
	{Name: "abs", Text: "Returns the absolute value of a number.", Example: `abs(-12.4)`, Result: `12.4`},
	{Name: "ceil", Text: "Rounds up to a whole number.", Example: `ceil(5.1)`, Result: `6`},
	{Name: "floor", Text: "Rounds down to a whole number.", Example: `floor(4.9)`, Result: `4`},
	{Name: "log", Text: "Returns the logarithm of a number in a given base.", Example: `log(16, 2)`, Result: `4`},
	{Name: "max", Text: "Returns the largest number.", Example: `max(12, 54, 3)`, Result: `54`},
	{Name: "min", Text: "Returns the smallest number.", Example: `min(12, 54, 3)`, Result: `3`},
	{Name: "parseint", Text: "Parses a string as an integer in the given base (2 to 62).", Example: `parseint("FF", 16)`, Result: `255`},
	{Name: "pow", Text: "Raises the first number to the power of the second.", Example: `pow(3, 2)`, Result: `9`},
	{Name: "signum", Text: "Returns -1, 0 or 1 for the sign of a number.", Example: `signum(-13)`, Result: `-1`},
	{Name: "sum", Text: "Adds the numbers in a list or set.", Example: `sum([10, 13, 6, 4.5])`, Result: `33.5`},
}

var stringDocs = []Doc{
	{Name: "chomp", Text: "Removes newlines from the end of a string.", Example: `chomp("hello\n")`, Result: `"hello"`},
	{Name: "endswith", Text: "Reports whether a string ends with another.", Example: `endswith("mesos-agent", "agent")`, Result: `true`},
	{Name: "format", Text: "Formats values with verbs such as %s, %d and %q.", Example: `format("%s-%03d", "a", 7)`, Result: `"a-007"`},
	{Name: "formatlist", Text: "Applies format to every element of lists.", Example: `formatlist("%s:2181", ["m1", "m2"])`, Result: `tolist(["m1:2181", "m2:2181"])`},
	{Name: "indent", Text: "Indents every line but the first with spaces.", Example: `indent(2, "a:\nb")`, Result: `"a:\n  b"`},
	{Name: "join", Text: "Joins the strings of a list with a separator.", Example: `join(",", ["a", "b"])`, Result: `"a,b"`},
	{Name: "lower", Text: "Converts a string to lower case.", Example: `lower("HELLO")`, Result: `"hello"`},
	{Name: "regex", Text: "Returns the first match of a regular expression (RE2): the whole match, or its groups.", Example: `regex("[0-9]+", "agent42")`, Result: `"42"`},
	{Name: "regexall", Text: "Returns all matches of a regular expression.", Example: `regexall("[a-z]+", "12a34bc")`, Result: `tolist(["a", "bc"])`},
	{Name: "replace", Text: "Replaces every occurrence of a substring, or of a regular expression written between slashes.", Example: `replace("a-b-c", "/-./", "+")`, Result: `"a++"`},
	{Name: "split", Text: "Splits a string at a separator.", Example: `split(",", "a,b")`, Result: `tolist(["a", "b"])`},
	{Name: "startswith", Text: "Reports whether a string starts with another.", Example: `startswith("mesos-agent", "mesos")`, Result: `true`},
	{Name: "strcontains", Text: "Reports whether a string contains another.", Example: `strcontains("zookeeper", "keep")`, Result: `true`},
	{Name: "strrev", Text: "Reverses the characters of a string.", Example: `strrev("abc")`, Result: `"cba"`},
	{Name: "substr", Text: "Returns part of a string by offset and length; a length of -1 means up to the end.", Example: `substr("hello", 1, 3)`, Result: `"ell"`},
	{Name: "templatestring", Text: "Renders a string as a template with the variables of an object.", Example: `templatestring("$${host}:2181", { host = "m1" })`, Result: `"m1:2181"`},
	{Name: "title", Text: "Capitalizes the first letter of each word.", Example: `title("hello world")`, Result: `"Hello World"`},
	{Name: "trim", Text: "Removes the given characters from both ends of a string.", Example: `trim("?!hello?!", "!?")`, Result: `"hello"`},
	{Name: "trimprefix", Text: "Removes a prefix from a string.", Example: `trimprefix("v1.11.0", "v")`, Result: `"1.11.0"`},
	{Name: "trimspace", Text: "Removes white space from both ends of a string.", Example: `trimspace("  hello\n")`, Result: `"hello"`},
	{Name: "trimsuffix", Text: "Removes a suffix from a string.", Example: `trimsuffix("mesos.deb", ".deb")`, Result: `"mesos"`},
	{Name: "upper", Text: "Converts a string to upper case.", Example: `upper("hello")`, Result: `"HELLO"`},
}

var collectionDocs = []Doc{
	{Name: "alltrue", Text: "Reports whether every element of a list is true; true for an empty list.", Example: `alltrue([true, false])`, Result: `false`},
	{Name: "anytrue", Text: "Reports whether any element of a list is true; false for an empty list.", Example: `anytrue([true, false])`, Result: `true`},
	{Name: "chunklist", Text: "Splits a list into lists of at most the given length.", Example: `chunklist(["a", "b", "c"], 2)`, Result: `tolist([tolist(["a", "b"]), tolist(["c"])])`},
	{Name: "coalesce", Text: "Returns the first argument that is neither null nor an empty string.", Example: `coalesce(null, "b")`, Result: `"b"`},
	{Name: "coalescelist", Text: "Returns the first list that isn't empty.", Example: `coalescelist([], ["b"])`, Result: `["b"]`},
	{Name: "compact", Text: "Removes nulls and empty strings from a list.", Example: `compact(["a", "", "b"])`, Result: `tolist(["a", "b"])`},
	{Name: "concat", Text: "Joins lists into one.", Example: `concat(["a"], ["b", "c"])`, Result: `["a", "b", "c"]`},
	{Name: "contains", Text: "Reports whether a list or set contains a value.", Example: `contains(["a", "b"], "b")`, Result: `true`},
	{Name: "distinct", Text: "Removes duplicates from a list.", Example: `distinct(["a", "b", "a"])`, Result: `tolist(["a", "b"])`},
	{Name: "element", Text: "Returns a list element by index; the index wraps around at the end.", Example: `element(["a", "b", "c"], 4)`, Result: `"b"`},
	{Name: "flatten", Text: "Flattens nested lists into one list.", Example: `flatten([["a", "b"], [], ["c"]])`, Result: `["a", "b", "c"]`},
	{Name: "index", Text: "Returns the index of the first list element that equals a value.", Example: `index(["a", "b"], "b")`, Result: `1`},
	{Name: "keys", Text: "Returns the keys of a map, sorted.", Example: `keys({ b = 1, a = 2 })`, Result: `["a", "b"]`},
	{Name: "length", Text: "Returns the number of elements in a collection, or of characters in a string.", Example: `length(["a", "b"])`, Result: `2`},
	{Name: "lookup", Text: "Returns the value of a map key, or a default.", Example: `lookup({ a = "x" }, "b", "none")`, Result: `"none"`},
	{Name: "matchkeys", Text: "Returns the values of the first list whose keys, at the same index of the second list, are in the third.", Example: `matchkeys(["m1", "m2"], ["ssd", "hdd"], ["hdd"])`, Result: `tolist(["m2"])`},
	{Name: "merge", Text: "Merges maps into one; later ones win.", Example: `merge({ a = 1, b = 2 }, { b = 3 })`, Result: `{ a = 1, b = 3 }`},
	{Name: "one", Text: "Returns the only element of a list or set, or null for an empty one.", Example: `one(["a"])`, Result: `"a"`},
	{Name: "range", Text: "Returns the numbers from a start (0 by default) up to but not including a limit.", Example: `range(3)`, Result: `tolist([0, 1, 2])`},
	{Name: "reverse", Text: "Reverses a list.", Example: `reverse([1, 2, 3])`, Result: `[3, 2, 1]`},
	{Name: "setintersection", Text: "Returns the elements that all sets have in common.", Example: `setintersection(["a", "b"], ["b", "c"])`, Result: `toset(["b"])`},
	{Name: "setproduct", Text: "Returns every combination of elements, one from each collection.", Example: `setproduct(["a", "b"], ["x"])`, Result: `tolist([["a", "x"], ["b", "x"]])`},
	{Name: "setsubtract", Text: "Returns the elements of the first set that aren't in the second.", Example: `setsubtract(["a", "b"], ["b"])`, Result: `toset(["a"])`},
	{Name: "setunion", Text: "Returns the elements of all sets.", Example: `setunion(["a"], ["b"])`, Result: `toset(["a", "b"])`},
	{Name: "slice", Text: "Returns part of a list, from a start up to but not including an end.", Example: `slice(["a", "b", "c"], 1, 3)`, Result: `["b", "c"]`},
	{Name: "sort", Text: "Sorts a list of strings.", Example: `sort(["b", "a"])`, Result: `tolist(["a", "b"])`},
	{Name: "transpose", Text: "Inverts a map of lists: returns a map from each element to the keys that contained it.", Example: `transpose({ a = ["1", "2"], b = ["2"] })`, Result: `tomap({ "1" = tolist(["a"]), "2" = tolist(["a", "b"]) })`},
	{Name: "values", Text: "Returns the values of a map, sorted by key.", Example: `values({ b = 1, a = 2 })`, Result: `[2, 1]`},
	{Name: "zipmap", Text: "Builds a map from a list of keys and a list of values.", Example: `zipmap(["a", "b"], [1, 2])`, Result: `{ a = 1, b = 2 }`},
}

var encodingDocs = []Doc{
	{Name: "base64decode", Text: "Decodes base64 to a string.", Example: `base64decode("aGVsbG8=")`, Result: `"hello"`},
	{Name: "base64encode", Text: "Encodes a string as base64.", Example: `base64encode("hello")`, Result: `"aGVsbG8="`},
	{Name: "base64gzip", Text: "Compresses a string with gzip and encodes it as base64. Another release of clusterform may compress it differently.", Example: `length(base64gzip("hello")) > 20`, Result: `true`},
	{Name: "csvdecode", Text: "Parses CSV into a list of objects; the first line names their attributes.", Example: `csvdecode("name,disk\na1,ssd")`, Result: `tolist([{ name = "a1", disk = "ssd" }])`},
	{Name: "jsondecode", Text: "Parses JSON.", Example: `jsondecode("{\"a\": [1, true]}")`, Result: `{ a = [1, true] }`},
	{Name: "jsonencode", Text: "Encodes a value as JSON.", Example: `jsonencode({ a = [1, true] })`, Result: `"{\"a\":[1,true]}"`},
	{Name: "urlencode", Text: "Encodes a string for use in a URL's query.", Example: `urlencode("a b/c")`, Result: `"a+b%2Fc"`},
	{Name: "yamldecode", Text: "Parses YAML.", Example: `yamldecode("a: [1, true]")`, Result: `{ a = [1, true] }`},
	{Name: "yamlencode", Text: "Encodes a value as YAML.", Example: `yamlencode({ a = 1 })`, Result: `"\"a\": 1\n"`},
}

var fileDocs = []Doc{
	{Name: "abspath", Text: "Makes a path absolute; relative paths start at the module's directory.", Example: `endswith(abspath("hello.txt"), "/hello.txt")`, Result: `true`},
	{Name: "basename", Text: "Returns the last element of a path.", Example: `basename("/etc/mesos/zk")`, Result: `"zk"`},
	{Name: "dirname", Text: "Returns a path without its last element.", Example: `dirname("/etc/mesos/zk")`, Result: `"/etc/mesos"`},
	{Name: "file", Text: "Reads a text file.", Example: `file("hello.txt")`, Result: `"Hello\n"`},
	{Name: "filebase64", Text: "Reads any file and encodes it as base64.", Example: `filebase64("hello.txt")`, Result: `"SGVsbG8K"`},
	{Name: "fileexists", Text: "Reports whether a file exists.", Example: `fileexists("missing.txt")`, Result: `false`},
	{Name: "fileset", Text: "Lists the files below a directory that match a pattern; ** matches any directories.", Example: `fileset(".", "*.t*")`, Result: `toset(["greeting.tftpl", "hello.txt"])`},
	{Name: "gitcommit", Text: "Returns the last commit that touched a directory of a git repository, as an object: revision, created (its time) and source (the page of the remote origin).", Example: `can(gitcommit("/"))`, Result: `false`},
	{Name: "pathexpand", Text: "Replaces ~ in a path with the home directory.", Example: `pathexpand("~/.ssh/id")`, Result: `"/home/ops/.ssh/id"`},
	{Name: "templatefile", Text: "Renders a file as a template with the variables of an object.", Example: `templatefile("greeting.tftpl", { names = ["m1", "m2"] })`, Result: `"Hello m1!\nHello m2!\n"`},
}

var dateDocs = []Doc{
	{Name: "formatdate", Text: "Formats a time, for example as DD MMM YYYY.", Example: `formatdate("DD MMM YYYY", "2026-01-02T15:04:05Z")`, Result: `"02 Jan 2026"`},
	{Name: "timeadd", Text: "Adds a duration to a time.", Example: `timeadd("2026-01-02T15:04:05Z", "10m")`, Result: `"2026-01-02T15:14:05Z"`},
	{Name: "timecmp", Text: "Returns -1, 0 or 1 if the first time is before, equal to or after the second.", Example: `timecmp("2026-01-02T15:04:05Z", "2026-01-02T16:04:05+01:00")`, Result: `0`},
}

var hashDocs = []Doc{
	{Name: "base64sha256", Text: "Returns the SHA-256 of a string as base64.", Example: `base64sha256("hello")`, Result: `"LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ="`},
	{Name: "base64sha512", Text: "Returns the SHA-512 of a string as base64.", Example: `length(base64sha512("hello"))`, Result: `88`},
	{Name: "filebase64sha256", Text: "Returns the SHA-256 of a file as base64.", Example: `filebase64sha256("hello.txt") == base64sha256("Hello\n")`, Result: `true`},
	{Name: "filebase64sha512", Text: "Returns the SHA-512 of a file as base64.", Example: `filebase64sha512("hello.txt") == base64sha512("Hello\n")`, Result: `true`},
	{Name: "filemd5", Text: "Returns the MD5 of a file in hex.", Example: `filemd5("hello.txt") == md5("Hello\n")`, Result: `true`},
	{Name: "filesha1", Text: "Returns the SHA-1 of a file in hex.", Example: `filesha1("hello.txt") == sha1("Hello\n")`, Result: `true`},
	{Name: "filesha256", Text: "Returns the SHA-256 of a file in hex.", Example: `filesha256("hello.txt") == sha256("Hello\n")`, Result: `true`},
	{Name: "filesha512", Text: "Returns the SHA-512 of a file in hex.", Example: `filesha512("hello.txt") == sha512("Hello\n")`, Result: `true`},
	{Name: "md5", Text: "Returns the MD5 of a string in hex.", Example: `md5("hello")`, Result: `"5d41402abc4b2a76b9719d911017c592"`},
	{Name: "sha1", Text: "Returns the SHA-1 of a string in hex.", Example: `sha1("hello")`, Result: `"aaf4c61ddcc5e8a2dabede0f3b482cd9aea9434d"`},
	{Name: "sha256", Text: "Returns the SHA-256 of a string in hex.", Example: `sha256("hello")`, Result: `"2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824"`},
	{Name: "sha512", Text: "Returns the SHA-512 of a string in hex.", Example: `length(sha512("hello"))`, Result: `128`},
	{Name: "uuidv5", Text: "Returns the UUID of a name in a namespace (dns, url, oid, x500 or a UUID); it is always the same.", Example: `uuidv5("dns", "www.terraform.io")`, Result: `"a5008fae-b28c-5ba5-96cd-82b4c53552d6"`},
}

var networkDocs = []Doc{
	{Name: "cidrhost", Text: "Returns a host address in a network by number; negative numbers count from the end.", Example: `cidrhost("10.0.1.0/24", 10)`, Result: `"10.0.1.10"`},
	{Name: "cidrnetmask", Text: "Returns the netmask of an IPv4 network.", Example: `cidrnetmask("172.16.0.0/12")`, Result: `"255.240.0.0"`},
	{Name: "cidrsubnet", Text: "Returns a subnet by number, with a prefix longer by the given bits.", Example: `cidrsubnet("10.0.0.0/16", 8, 2)`, Result: `"10.0.2.0/24"`},
	{Name: "cidrsubnets", Text: "Returns consecutive subnets, each with a prefix longer by the given bits.", Example: `cidrsubnets("10.1.0.0/16", 4, 4, 8)`, Result: `tolist(["10.1.0.0/20", "10.1.16.0/20", "10.1.32.0/24"])`},
}

var typeDocs = []Doc{
	{Name: "can", Text: "Reports whether an expression evaluates without an error.", Example: `can({ a = 1 }.b)`, Result: `false`},
	{Name: "issensitive", Text: "Reports whether a value is sensitive.", Example: `issensitive(sensitive("s"))`, Result: `true`},
	{Name: "nonsensitive", Text: "Removes the sensitive mark from a value; sensitive values inside it stay sensitive.", Example: `nonsensitive(sensitive("s"))`, Result: `"s"`},
	{Name: "sensitive", Text: "Marks a value as sensitive, so that it is never shown.", Example: `sensitive("s") == "s"`, Result: `sensitive(true)`},
	{Name: "tobool", Text: "Converts a value to a boolean.", Example: `tobool("true")`, Result: `true`},
	{Name: "tolist", Text: "Converts a value to a list.", Example: `tolist(toset(["b", "a"]))[0]`, Result: `"a"`},
	{Name: "tomap", Text: "Converts an object to a map.", Example: `tomap({ a = 1, b = "x" })["a"]`, Result: `"1"`},
	{Name: "tonumber", Text: "Converts a value to a number.", Example: `tonumber("1.5")`, Result: `1.5`},
	{Name: "toset", Text: "Converts a list to a set: sorted, without duplicates.", Example: `[for x in toset(["b", "a", "b"]) : x]`, Result: `["a", "b"]`},
	{Name: "tostring", Text: "Converts a value to a string.", Example: `tostring(1.5)`, Result: `"1.5"`},
	{Name: "try", Text: "Returns the first argument that evaluates without an error.", Example: `try({ a = 1 }.b, "none")`, Result: `"none"`},
	{Name: "type", Text: "Returns the type of a value as a string.", Example: `type(["a"])`, Result: `"tuple([string])"`},
}
