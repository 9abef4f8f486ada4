package cli

import "testing"

// TestBadImages makes common mistakes in image blocks.
func TestBadImages(t *testing.T) {
	t.Parallel()
	files := map[string]string{"src/main.c": "int main(){return 0;}\n", "src/notes.txt": "x\n", ".dockerignore": "*.txt\n**/*.txt\n"}
	for name, c := range map[string]struct {
		hcl  string
		want []string
	}{
		"unknown stage": {`
image "a" {
  from = "scratch"
  stage "build" { from = "registry.example.com/debian:12" }
  copy {
    from   = "biuld"
    source = "/x"
    to     = "/x"
  }
}`, []string{`line 6`, `no stage "biuld"`, `Did you mean "build"`}},
		"cycle": {`
image "a" {
  from = "one"
  stage "one" { from = "two" }
  stage "two" { from = "one" }
}`, []string{"Cycle of stages", "one -> two -> one|two -> one -> two"}},
		"missing file": {`
image "a" {
  from = "scratch"
  copy {
    source = "src/mian.c"
    to     = "/x"
  }
}`, []string{"line 5", "src/mian.c", "main.c"}},
		"outside": {`
image "a" {
  from    = "scratch"
  context = "src"
  copy {
    source = "../secret"
    to     = "/x"
  }
}`, []string{"Path outside of the context", "line 6"}},
		"ignored": {`
image "a" {
  from = "scratch"
  copy {
    source = "src/notes.txt"
    to     = "/x"
  }
}`, []string{"Needed file is ignored", "!src/notes.txt"}},
		"undeclared secret": {`
image "a" {
  from = "registry.example.com/debian:12"
  run {
    command = "true"
    secret "token" {}
  }
}`, []string{"Missing secret", `"token"`}},
		"image without a tag": {`
image "a" { from = "registry.example.com/debian" }`, []string{"Image without a version"}},
		"argument that does not exist": {`
image "a" {
  from = "scratch"
  entripoint = ["/x"]
}`, []string{"entripoint", `entrypoint`}},
		"kind of output": {`
image "a" {
  from = "scratch"
  output "oci-layout" { path = "x" }
}`, []string{"Unknown kind of output", "oci"}},
		"missing Dockerfile": {`
image "a" {
  dockerfile { path = "Dockerfile.prod" }
}`, []string{"No such Dockerfile"}},
		"relative target": {`
image "a" {
  from = "scratch"
  template "a.conf" {
    content   = "x"
    to        = "etc/a.conf"
    variables = {}
  }
}`, []string{"Path is not absolute"}},
		"two images for one place": {`
image "a" {
  from = "scratch"
  output "oci" { path = "out" }
}
image "b" {
  from = "scratch"
  output "oci" { path = "out" }
}`, []string{"Two images for one name"}},
	} {
		t.Run(name, func(t *testing.T) {
			files["main.cf.hcl"] = c.hcl
			stdout, stderr := offline(t, files, 1, "validate")
			mentions(t, stdout+stderr, c.want...)
		})
	}
}
