package images

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/moby/buildkit/client/llb"
	"github.com/moby/buildkit/solver/pb"
	dockerspec "github.com/moby/docker-image-spec/specs-go/v1"
	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/plan/diag"
)

var amd64 = ocispecs.Platform{OS: "linux", Architecture: "amd64"}
var arm64 = ocispecs.Platform{OS: "linux", Architecture: "arm64"}

// at is a place in a configuration.
func at(line int) diag.Range {
	return diag.Range{File: "main.cf.hcl", Start: diag.Pos{Line: line, Column: 3, Byte: line * 100}, End: diag.Pos{Line: line, Column: 6, Byte: line*100 + 3}}
}

func registry(ref string) Origin { return Origin{Kind: FromRegistry, Name: ref, At: at(1)} }

func stageNamed(name string) Origin { return Origin{Kind: FromStage, Name: name, At: at(1)} }

var fromContext = Origin{Kind: FromContext}

// bases is a registry that has every image, with a configuration of its own.
func bases(ref string, p ocispecs.Platform) (Base, error) {
	config := fmt.Sprintf(`{"os":%q,"architecture":%q,"config":{"Env":["PATH=/base/bin","BASE=%s"],"Entrypoint":["/start"],"Cmd":["serve"]},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}`,
		p.OS, p.Architecture, ref, strings.Repeat("b", 64))
	return Base{Digest: digest.FromString(ref + p.Architecture), Config: []byte(config)}, nil
}

// solved is an image with its operations by digest.
type solved struct {
	t      *testing.T
	def    *llb.Definition
	ops    []*pb.Op
	meta   map[*pb.Op]llb.OpMetadata
	at     map[*pb.Op]*pb.Locations
	config dockerspec.DockerOCIImage
	image  *Image
}

func solve(t *testing.T, r *Recipe, p ocispecs.Platform) *solved {
	t.Helper()
	return solveWith(t, NewGraph(amd64, bases, nameOnly), r, p)
}

func solveWith(t *testing.T, g *Graph, r *Recipe, p ocispecs.Platform) *solved {
	t.Helper()
	img, err := g.Image(r, p)
	if err != nil {
		t.Fatal(err)
	}
	def, err := img.Marshal(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	s := &solved{t: t, def: def, meta: map[*pb.Op]llb.OpMetadata{}, at: map[*pb.Op]*pb.Locations{}, image: img}
	for _, dt := range def.Def {
		op := &pb.Op{}
		if err := op.UnmarshalVT(dt); err != nil {
			t.Fatal(err)
		}
		s.ops = append(s.ops, op)
		s.meta[op] = def.Metadata[digest.FromBytes(dt)]
		s.at[op] = def.Source.Locations[digest.FromBytes(dt).String()]
	}
	if err := json.Unmarshal(img.Config, &s.config); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *solved) sources() []string {
	var out []string
	for _, op := range s.ops {
		if src := op.GetSource(); src != nil {
			out = append(out, src.Identifier)
		}
	}
	slices.Sort(out)
	return out
}

func (s *solved) execs() []*pb.ExecOp {
	var out []*pb.ExecOp
	for _, op := range s.ops {
		if e := op.GetExec(); e != nil {
			out = append(out, e)
		}
	}
	return out
}

func (s *solved) exec(contains string) *pb.ExecOp {
	s.t.Helper()
	for _, e := range s.execs() {
		if strings.Contains(strings.Join(e.Meta.Args, " "), contains) {
			return e
		}
	}
	s.t.Fatalf("no step runs %q", contains)
	return nil
}

func (s *solved) files() []*pb.FileAction {
	var out []*pb.FileAction
	for _, op := range s.ops {
		if f := op.GetFile(); f != nil {
			out = append(out, f.Actions...)
		}
	}
	return out
}

func sh(command string) *Run { return &Run{Command: command} }

// twoStages is a program that is built in one stage and copied into another.
func twoStages() *Recipe {
	return &Recipe{Addr: "image.web", At: at(1), Context: &Context{Name: ".", Dir: "/nowhere"}, Stages: []*Stage{
		{Name: "build", At: at(2), From: registry("golang:1.26"), Workdir: "/src", Env: map[string]string{"CGO_ENABLED": "0"}, Arg: map[string]string{"V": "1"}, Steps: []Step{
			{At: at(3), Copy: &Copy{From: fromContext, Sources: []string{"app"}, To: "."}},
			{At: at(4), Run: sh("go build -o /out/app .")},
		}},
		{Name: "unused", At: at(5), From: registry("huge:1"), Steps: []Step{{At: at(6), Run: sh("false")}}},
		{At: at(1), From: registry("debian:12"), Env: map[string]string{"PORT": "80"}, Path: []string{"/app/bin"}, Steps: []Step{
			{At: at(7), Copy: &Copy{From: stageNamed("build"), Sources: []string{"/out/app"}, To: "/app/bin/"}},
		}},
	}, Config: Config{User: "app", Expose: []string{"80/tcp"}, Labels: map[string]string{"a": "b"}, StopSignal: "SIGQUIT"}}
}

func TestStages(t *testing.T) {
	r := twoStages()
	s := solve(t, r, amd64)
	want := []string{"docker-image://docker.io/library/debian:12@" + digest.FromString("debian:12amd64").String(),
		"docker-image://docker.io/library/golang:1.26@" + digest.FromString("golang:1.26amd64").String(), "local://" + r.Context.LocalName()}
	if got := s.sources(); !slices.Equal(got, want) {
		t.Errorf("sources are\n%s, want\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if n := len(s.execs()); n != 1 {
		t.Fatalf("%d steps are run; a stage that nobody uses must not be built", n)
	}
	e := s.exec("go build")
	if got := strings.Join(e.Meta.Args, "|"); got != "/bin/sh|-ec|go build -o /out/app ." {
		t.Errorf("it is run as %s", got)
	}
	if e.Meta.Cwd != "/src" || !slices.Contains(e.Meta.Env, "CGO_ENABLED=0") || !slices.Contains(e.Meta.Env, "V=1") || !slices.Contains(e.Meta.Env, "PATH=/base/bin") {
		t.Errorf("it is run in %s with %v", e.Meta.Cwd, e.Meta.Env)
	}
	c := s.config.Config
	if !slices.Equal(c.Env, []string{"PATH=/app/bin:/base/bin", "BASE=debian:12", "PORT=80"}) {
		t.Errorf("the image's variables are %v: those of the steps and of the other stage do not belong there", c.Env)
	}
	if c.User != "app" || c.StopSignal != "SIGQUIT" || c.Labels["a"] != "b" || !slices.Equal(c.Entrypoint, []string{"/start"}) || !slices.Equal(c.Cmd, []string{"serve"}) {
		t.Errorf("the image is configured as %+v", c)
	}
	if _, ok := c.ExposedPorts["80/tcp"]; !ok {
		t.Errorf("ports are %v", c.ExposedPorts)
	}
	if !strings.Contains(string(s.image.Base), "debian:12") {
		t.Error("which layers are the base's is not known, so that they would be rewritten")
	}
}

// TestPlaces: every step knows the line it is written in, and no text of the file
// leaves with it.
func TestPlaces(t *testing.T) {
	s := solve(t, twoStages(), amd64)
	for _, info := range s.def.Source.Infos {
		if info.Filename != "main.cf.hcl" || len(info.Data) > 0 {
			t.Errorf("source %s with %d bytes of it", info.Filename, len(info.Data))
		}
	}
	for _, op := range s.ops {
		if op.GetExec() == nil {
			continue
		}
		l := s.at[op]
		if l == nil || len(l.Locations) != 1 || l.Locations[0].Ranges[0].Start.Line != 4 {
			t.Errorf("the step is placed at %v", l)
		}
		if name := s.meta[op].Description["llb.customname"]; name != "image.web build: run go build -o /out/app ." {
			t.Errorf("it is called %q", name)
		}
	}
}

func TestSameBytes(t *testing.T) {
	one, two := solve(t, twoStages(), amd64), solve(t, twoStages(), amd64)
	for i := range one.ops {
		if i < len(two.ops) && !slices.Equal(one.def.Def[i], two.def.Def[i]) {
			t.Log(one.ops[i], "\n", two.ops[i])
		}
	}
	if !slices.EqualFunc(one.def.Def, two.def.Def, slices.Equal) || string(one.image.Config) != string(two.image.Config) {
		t.Error("the same recipe gives two graphs")
	}
	// A copy into an image is the same step in every checkout and with every commit. Its
	// files keep the times that they are sent with, which the export cuts to the epoch.
	for _, a := range one.files() {
		if c := a.GetCopy(); c != nil && c.Src == "/app" && c.Timestamp != -1 {
			t.Errorf("files of the context have the time %d", c.Timestamp)
		}
	}
}

// TestWorkdirOwner: the directory that an app starts in belongs to its user.
func TestWorkdirOwner(t *testing.T) {
	r := &Recipe{Addr: "image.web", Config: Config{User: "1000:1001"}, Stages: []*Stage{
		{Name: "build", From: registry("a:1"), Workdir: "/build"},
		{From: registry("a:1"), Workdir: "/work", Steps: []Step{{Copy: &Copy{From: stageNamed("build"), Sources: []string{"/build/x"}, To: "/x"}}}},
	}}
	owners := map[string]uint32{}
	for _, a := range solve(t, r, amd64).files() {
		if m := a.GetMkdir(); m != nil {
			owners[m.Path] = m.Owner.GetUser().GetByID()*10000 + m.Owner.GetGroup().GetByID()
		}
	}
	if owners["/work"] != 10001001 || owners["/build"] != 0 || len(owners) != 2 {
		t.Errorf("the directories belong to %v", owners)
	}
	// Builders can't look up a name in an empty file system.
	r.Config.User, r.Final().From = "app", Origin{Kind: FromScratch}
	for _, a := range solve(t, r, amd64).files() {
		if m := a.GetMkdir(); m != nil && m.Owner != nil {
			t.Errorf("%s belongs to %v", m.Path, m.Owner)
		}
	}
}

// TestOnBuild: ONBUILD instructions of a base aren't skipped silently.
func TestOnBuild(t *testing.T) {
	var said diag.List
	g := NewGraph(amd64, func(string, ocispecs.Platform) (Base, error) {
		return Base{Config: []byte(`{"config":{"OnBuild":["COPY . /app","RUN make"]}}`)}, nil
	}, nameOnly)
	g.Warn = func(ds diag.List) { said = append(said, ds...) }
	if _, err := g.Image(&Recipe{Addr: "image.web", Stages: []*Stage{{From: registry("base:1")}}}, amd64); err != nil {
		t.Fatal(err)
	}
	if len(said) != 1 || !strings.Contains(said[0].Detail, "base:1 has ONBUILD instructions") || !strings.Contains(said[0].Detail, "COPY . /app\n    RUN make") {
		t.Errorf("it warns %v", said)
	}
}

func TestMounts(t *testing.T) {
	m := uint32(0o440)
	r := &Recipe{Addr: "image.web", Secrets: []Secret{{Name: "npm"}, {Name: "tok"}}, Context: &Context{Name: "."}, Stages: []*Stage{
		{Name: "tools", From: registry("tools:1")},
		{From: registry("debian:12"), Steps: []Step{{Run: &Run{Args: []string{"make"}, User: "builder", Network: "none", Env: map[string]string{"X": "y"}, Workdir: "sub", Mounts: []Mount{
			{Kind: CacheMount, Target: "/root/.cache", ID: "go", Sharing: "locked"},
			{Kind: SecretMount, Target: "/root/.npmrc", ID: "npm", Mode: &m, UID: 5},
			{Kind: SecretMount, ID: "tok", Env: "TOKEN"},
			{Kind: SSHMount},
			{Kind: TmpfsMount, Target: "/tmp", Size: 1 << 20},
			{Kind: BindMount, Target: "/tools", From: &Origin{Kind: FromStage, Name: "tools"}, Source: "opt"},
			{Kind: BindMount, Target: "/ctx", From: &fromContext, Source: ".", Writable: true},
		}}}}},
	}}
	s := solve(t, r, amd64)
	e := s.exec("make")
	if e.Network != pb.NetMode_NONE || e.Meta.User != "builder" || e.Meta.Cwd != "/sub" || !slices.Contains(e.Meta.Env, "SSH_AUTH_SOCK=/run/buildkit/ssh_agent") {
		t.Errorf("it is run with %v", e.Meta)
	}
	got := map[string]string{}
	for _, m := range e.Mounts {
		text := m.MountType.String()
		switch {
		case m.CacheOpt != nil:
			text += " " + m.CacheOpt.ID + " " + m.CacheOpt.Sharing.String()
		case m.SecretOpt != nil:
			text += fmt.Sprintf(" %s %o %d", m.SecretOpt.ID, m.SecretOpt.Mode, m.SecretOpt.Uid)
		case m.SSHOpt != nil:
			text += " " + m.SSHOpt.ID
		case m.TmpfsOpt != nil:
			text += fmt.Sprint(" ", m.TmpfsOpt.Size)
		case m.Selector != "":
			text += " " + m.Selector
		}
		if m.Readonly {
			text += " ro"
		}
		got[m.Dest] = text
	}
	for dest, want := range map[string]string{
		"/root/.cache": "CACHE go LOCKED", "/root/.npmrc": "SECRET image.web/npm 440 5", "/tmp": "TMPFS 1048576", "/tools": "BIND /opt ro", "/ctx": "BIND /",
		"/run/buildkit/ssh_agent": "SSH default",
	} {
		if got[dest] != want {
			t.Errorf("%s is mounted as %q, want %q", dest, got[dest], want)
		}
	}
	if len(e.Secretenv) != 1 || e.Secretenv[0].ID != "image.web/tok" || e.Secretenv[0].Name != "TOKEN" {
		t.Errorf("secrets in variables: %v", e.Secretenv)
	}
}

// TestSecretVersion: the value of a secret is in no digest. Its version is in the digests of those
// that use the secret.
func TestSecretVersion(t *testing.T) {
	recipe := func(name, version string) *Recipe {
		r := simple(Step{At: at(5), Run: &Run{Command: "make", Mounts: []Mount{{Kind: SecretMount, ID: "used", Target: "/s"}}}})
		r.Secrets = []Secret{{Name: "used"}, {Name: "unused"}}
		for i := range r.Secrets {
			if r.Secrets[i].Name == name {
				r.Secrets[i].Version = version
			}
		}
		return r
	}
	id := func(r *Recipe) string {
		for _, m := range solve(t, r, amd64).exec("make").Mounts {
			if m.SecretOpt != nil {
				return m.SecretOpt.ID
			}
		}
		return ""
	}
	plain, two, other := recipe("", ""), recipe("used", "2"), recipe("unused", "2")
	if plain.Digest() == two.Digest() || id(plain) == id(two) || id(two) != SecretID(two, "used") {
		t.Errorf("a new version changes nothing: %s, %s", id(plain), id(two))
	}
	if plain.Digest() != other.Digest() || id(plain) != id(other) {
		t.Error("the version of a secret that no step uses counts")
	}
}

func TestCopies(t *testing.T) {
	exec := uint32(0o755)
	sum := "sha256:" + strings.Repeat("a", 64)
	commit := strings.Repeat("c", 40)
	r := &Recipe{Addr: "image.web", Context: &Context{Name: "."}, Secrets: []Secret{{Name: "forge"}}, Stages: []*Stage{{From: Origin{Kind: FromScratch}, Workdir: "/app", Steps: []Step{
		{Copy: &Copy{From: Origin{Kind: FromContent}, Content: []byte("hi\n"), To: "conf/a.txt", Mode: &exec, Owner: "5:6"}},
		{Copy: &Copy{From: fromContext, Sources: []string{"a", "b*"}, To: "./", Exclude: []string{"*.md"}}},
		{Copy: &Copy{From: Origin{Kind: FromHTTP, Name: "https://example.com/x/tool.tgz?y=1", Checksum: sum}, Sources: []string{"/"}, To: "/opt/", Unpack: true}},
		{Copy: &Copy{From: Origin{Kind: FromGit, Name: "https://example.com/r.git", Checksum: commit, Secret: "forge"}, Sources: []string{"lib"}, To: "/lib/"}},
		{Copy: &Copy{From: registry("busybox:1"), Sources: []string{"/bin/busybox"}, To: "/bin/", Link: true}},
	}}}}
	s := solve(t, r, amd64)
	if got := strings.Join(s.sources(), " "); !strings.Contains(got, "https://example.com/x/tool.tgz?y=1") || !strings.Contains(got, "git://example.com/r.git#"+commit) && !strings.Contains(got, "git://") {
		t.Errorf("sources are %s", got)
	}
	for _, op := range s.ops {
		if src := op.GetSource(); src != nil && strings.HasPrefix(src.Identifier, "git://") && src.Attrs[pb.AttrAuthTokenSecret] != TokenID(r, "forge") {
			t.Errorf("the repository is asked with %v", src.Attrs)
		}
	}
	var list []string
	for _, a := range s.files() {
		switch {
		case a.GetMkfile() != nil:
			f := a.GetMkfile()
			list = append(list, fmt.Sprintf("file %s %o %q %v", f.Path, f.Mode, f.Data, f.Owner.User.GetByID()))
		case a.GetCopy() != nil:
			c := a.GetCopy()
			list = append(list, fmt.Sprintf("copy %s %s unpack=%v exclude=%v", c.Src, c.Dest, c.AttemptUnpackDockerCompatibility, c.ExcludePatterns))
		}
	}
	for _, want := range []string{
		`file /app/conf/a.txt 755 "hi\n" 5`, "copy /a /app/ unpack=false exclude=[*.md]", "copy /b* /app/ unpack=false exclude=[*.md]",
		"copy /tool.tgz /opt/ unpack=true exclude=[]", "copy /lib /lib/ unpack=false exclude=[]", "copy /bin/busybox /bin/ unpack=false exclude=[]",
	} {
		if !slices.Contains(list, want) {
			t.Errorf("%s is not among\n%s", want, strings.Join(list, "\n"))
		}
	}
	merges := 0
	for _, op := range s.ops {
		if op.GetMerge() != nil {
			merges++
		}
	}
	if merges != 1 {
		t.Errorf("a linked copy makes %d merges", merges)
	}
}

// TestModeOfParents: the mode of a file is not that of the directories that are made for
// it.
func TestModeOfParents(t *testing.T) {
	mode := uint32(0o640)
	for to, want := range map[string]string{"/etc/app/app.conf": "/etc/app 755 5", "/etc/app/": "/etc/app 755 5", "/app.conf": "", "/": ""} {
		s := solve(t, simple(Step{Copy: &Copy{From: fromContext, Sources: []string{"app.conf"}, To: to, Mode: &mode, Owner: "5"}}), amd64)
		got := ""
		for _, a := range s.files() {
			if d := a.GetMkdir(); d != nil {
				got = fmt.Sprintf("%s %o %d", d.Path, d.Mode, d.Owner.User.GetByID())
			} else if c := a.GetCopy(); c.Mode != 0o640 {
				t.Errorf("the file has the mode %o", c.Mode)
			}
		}
		if got != want {
			t.Errorf("for %s is made %q, want %q", to, got, want)
		}
	}
}

// TestSharedBase: images share the operations that they have in common, so that a builder runs
// them once.
func TestSharedBase(t *testing.T) {
	base := &Recipe{Addr: "image.base", Stages: []*Stage{{From: registry("debian:12"), Env: map[string]string{"BASE": "1"}, Steps: []Step{{Run: sh("apt-get update")}}}}}
	with := func(addr, cmd string) *Recipe {
		return &Recipe{Addr: addr, Stages: []*Stage{{From: Origin{Kind: FromImage, Image: base}, Steps: []Step{{Run: sh(cmd)}}}}}
	}
	one, two := solve(t, with("image.a", "one"), amd64), solve(t, with("image.b", "two"), amd64)
	common := 0
	for _, x := range one.def.Def {
		if slices.ContainsFunc(two.def.Def, func(y []byte) bool { return slices.Equal(x, y) }) {
			common++
		}
	}
	if common != 2 { // the base and its step
		t.Errorf("%d operations are the same in both, want 2", common)
	}
	if lookup(one.config.Config.Env, "BASE") != "1" || !strings.Contains(string(one.image.Base), "debian:12") {
		t.Errorf("what the base brings is lost: %v", one.config.Config.Env)
	}
}

func TestPlatforms(t *testing.T) {
	r := twoStages()
	r.Stages[0].Platform = Native
	s := solve(t, r, arm64)
	e := s.exec("go build")
	if !slices.Contains(e.Meta.Env, "TARGETARCH=arm64") || !slices.Contains(e.Meta.Env, "BUILDPLATFORM=linux/amd64") {
		t.Errorf("a cross compiler is told %v", e.Meta.Env)
	}
	for _, op := range s.ops {
		if op.GetExec() != nil && op.Platform.Architecture != "amd64" {
			t.Errorf("the stage of the builder runs on %s", op.Platform.Architecture)
		}
	}
	if s.config.Architecture != "arm64" {
		t.Errorf("the image is for %s", s.config.Architecture)
	}
	if !strings.Contains(strings.Join(s.sources(), " "), digest.FromString("debian:12arm64").String()) {
		t.Error("the final stage does not begin with the image of its platform")
	}
	if r.Runs("linux/arm64") {
		t.Error("nothing of the image runs on arm64")
	}
	r.Stages[0].Platform = ""
	if !r.Runs("linux/arm64") {
		t.Error("a step of the image's platform was overlooked")
	}
}

// TestPlatformOfStages: the platform for which a stage is built doesn't depend on the stage that
// copies from it.
func TestPlatformOfStages(t *testing.T) {
	r := &Recipe{Addr: "image.web", Stages: []*Stage{
		{Name: "tools", From: registry("debian:12"), Steps: []Step{{Run: sh("apt-get install gcc")}}},
		{Name: "build", From: stageNamed("tools"), Platform: Native, Steps: []Step{{Run: sh("compile")}}},
		{Name: "libs", From: registry("debian:12")},
		{Name: "pack", From: registry("upx:1"), Platform: Native, Steps: []Step{
			{Copy: &Copy{From: stageNamed("build"), Sources: []string{"/app"}, To: "/app"}},
			{Copy: &Copy{From: stageNamed("libs"), Sources: []string{"/lib"}, To: "/lib"}},
			{Run: sh("pack")},
		}},
		{From: Origin{Kind: FromScratch}, Steps: []Step{{Copy: &Copy{From: stageNamed("pack"), Sources: []string{"/app"}, To: "/app"}}}},
	}}
	s := solve(t, r, arm64)
	for _, step := range []string{"compile", "pack"} {
		if env := s.exec(step).Meta.Env; !slices.Contains(env, "TARGETARCH=arm64") {
			t.Errorf("%s is told %v", step, env)
		}
	}
	for _, op := range s.ops {
		if op.GetExec() != nil && op.Platform.Architecture != "amd64" {
			t.Errorf("%v runs on %s", op.GetExec().Meta.Args, op.Platform.Architecture)
		}
	}
	for _, want := range []string{"debian:12@" + digest.FromString("debian:12amd64").String(), "debian:12@" + digest.FromString("debian:12arm64").String()} {
		if !strings.Contains(strings.Join(s.sources(), " "), want) {
			t.Errorf("%s is not among %v", want, s.sources())
		}
	}
	if r.Runs("linux/arm64") {
		t.Error("nothing of the image runs on arm64")
	}
	r.Stages[2].Steps = []Step{{Run: sh("ldconfig")}}
	if !r.Runs("linux/arm64") {
		t.Error("a step of a stage for the image's platform was overlooked")
	}
}
