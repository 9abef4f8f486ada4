package images

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moby/buildkit/client/llb"
	dockerspec "github.com/moby/docker-image-spec/specs-go/v1"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images/take"
	"github.com/clusterform/clusterform/plan/diag"
)

// This file has the start check. No reading of files finds everything that a program opens, so an image
// of take steps that has no test is started once.

// Untested is the word in allow that skips the start check.
const Untested = "untested"

// NeedsStartCheck reports whether the start check applies, provided that the image has Sources.
func (p *Product) NeedsStartCheck() bool {
	return len(p.Recipe.Tests) == 0 && !slices.Contains(p.Ignore, Untested)
}

// Source is a stage that an image has taken files from.
type Source struct {
	take.Stage // without its Files, which only one build can read
	State      llb.State
	Platform   ocispecs.Platform
	Request    *take.Request
	At         diag.Range // of the take step
	// Omitted is set if the step copies the app of another image, as those of image shrink -used-only do.
	Omitted []take.Omission

	kind   OriginKind
	config dockerspec.DockerOCIImageConfig
}

func sourceOf(st *Step, stage take.Stage, from *built, omitted []take.Omission) Source {
	if st.Copy.From.Kind == FromStage {
		omitted = nil
	}
	stage.Files = nil
	return Source{Stage: stage, State: from.state, Platform: from.platform, Request: st.Copy.Take, At: st.At,
		Omitted: omitted, kind: st.Copy.From.Kind, config: from.config.Config}
}

// Block is the type of the step's block.
func (s Source) Block() string {
	if s.Request.Shrink != nil {
		return "shrink"
	}
	return "take"
}

// LeftVariables returns the names of the stage's variables that an image's environment lacks.
func (s Source) LeftVariables(env []string) (names []string) {
	for _, variable := range s.config.Env {
		if name, value, _ := strings.Cut(variable, "="); value != "" && lookup(env, name) == "" {
			names = append(names, name)
		}
	}
	return names
}

// Under returns the whole stage with the files of an image on top. accounts replace files of the image.
func (s Source) Under(image llb.State, accounts map[string][]byte) llb.State {
	action := llb.Copy(image, "/", "/", &llb.CopyInfo{CopyDirContentsOnly: true})
	for _, file := range slices.Sorted(maps.Keys(accounts)) {
		action = action.Mkfile(file, 0o644, accounts[file], llb.WithCreatedTime(fileTime))
	}
	return s.State.File(action, llb.WithCustomName("add the image to "+s.Name))
}

// StartReport is the file that the state of a watched test has; see ParseStart.
const StartReport = "/report"

// Unsettled is the exit status of a watched test that reaches its time limit.
const Unsettled = "3"

// StartCheck is a watched test without variables and volumes.
func StartCheck(at diag.Range, idle time.Duration) Test {
	return Test{At: at, noVolumes: true}.Watched(idle)
}

// Watched returns a test that starts the app in the same way. It reports what the app
// did until it was idle for some time.
func (t Test) Watched(idle time.Duration) Test {
	t.idle, t.Timeout = idle, 10*idle
	return t
}

// IsWatched reports whether the test's state has a StartReport.
func (t Test) IsWatched() bool { return t.idle > 0 }

// Start is what an app did after its start.
type Start struct {
	Status int // also 0 if the app kept running
	Output string
	Ports  []int // that it listens on
	// Unsettled says that the app was still busy at the time limit, which proves nothing.
	Unsettled bool
}

// ParseStart reads a StartReport.
func ParseStart(report []byte) (Start, error) {
	first, output, _ := strings.Cut(string(report), "\n")
	var numbers []int
	for word := range strings.SplitSeq(first, " ") {
		n, err := strconv.Atoi(word)
		if err != nil {
			return Start{}, fmt.Errorf("the tester's report is unreadable: %w", err)
		}
		numbers = append(numbers, n)
	}
	return Start{Status: numbers[0], Ports: numbers[1:], Output: output}, nil
}

// LacksProgram reports whether the status is that of a shell or a loader that can't run something.
// Source: POSIX, "Exit Status for Commands".
func (s Start) LacksProgram() bool { return s.Status == 126 || s.Status == 127 }

// notFound is how dash, bash and BusyBox report a missing command.
var notFound = regexp.MustCompile(`(?m)^\S+: (?:(?:line )?\d+: )(?:exec: )?(\S+): (?:command )?not found$`)

// MissingCommands returns the commands that a script didn't find. Most scripts continue without them.
func MissingCommands(output string) (names []string) {
	for _, match := range notFound.FindAllStringSubmatch(output, -1) {
		names = append(names, match[1])
	}
	slices.Sort(names)
	return slices.Compact(names)
}
