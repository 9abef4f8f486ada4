package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// offline measures what needs no hosts: planning 1,000 and 10,000 hosts whose facts are
// generated, and validating a thousand lines.
func offline(ctx context.Context, args []string) error {
	flags := newFlags("offline")
	runs := flags.Int("runs", 5, "runs of validate; the median counts")
	plans := flags.Int("plans", 3, "runs of each plan; the fastest counts")
	many := flags.Int("terraform", 20000, "number of terraform_data resources to plan, since 300,000 take Terraform very long")
	if err := flags.Parse(args); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "clusterform-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	root, err := harness.Root()
	if err != nil {
		return err
	}
	terraform, err := newTerraform(dir)
	if err != nil {
		return err
	}
	if terraform != nil {
		version, _ := exec.CommandContext(ctx, terraform.bin, "version", "-json").Output()
		fmt.Printf("Terraform %s\n\n", regexp.MustCompile(`\d+\.\d+\.\d+`).Find(version))
	}
	if err := planning(ctx, root, terraform, *many, *plans); err != nil {
		return err
	}
	fmt.Println()
	return validating(ctx, root, dir, terraform, *runs)
}

// fleetLine is a line of BenchmarkPlanFleet.
var fleetLine = regexp.MustCompile(`BenchmarkPlanFleet/(\S+)-\d+\s.*?([\d.]+) allocB/resource\s+([\d.]+) heldB/resource\s+([\d.]+) ns/resource`)

// planning runs the benchmark of the whole program without hosts, and Terraform.
func planning(ctx context.Context, root string, terraform *terraform, many, runs int) error {
	cmd := exec.CommandContext(ctx, "go", "test", "-run", "^$", "-bench", "PlanFleet", "-benchtime", "1x",
		"-count", strconv.Itoa(runs), "./cmd/internal/cli")
	cmd.Dir = root
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("go test -bench: %w\n%s", err, out)
	}
	best := map[string][2]float64{} // ns and bytes held, by case
	var order []string
	for _, m := range fleetLine.FindAllStringSubmatch(string(out), -1) {
		held, err1 := strconv.ParseFloat(m[3], 64)
		ns, err2 := strconv.ParseFloat(m[4], 64)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		if b, ok := best[m[1]]; !ok {
			order = append(order, m[1])
			best[m[1]] = [2]float64{ns, held}
		} else {
			best[m[1]] = [2]float64{min(b[0], ns), min(b[1], held)}
		}
	}
	if len(order) == 0 {
		return fmt.Errorf("no figures in the output of go test:\n%s", out)
	}
	for _, name := range order {
		fmt.Printf("%-44s %8.1f µs and %.0f bytes per resource\n", "plan, "+name, best[name][0]/1000, best[name][1])
	}
	var worst [2]float64
	for _, b := range best {
		worst = [2]float64{max(worst[0], b[0]), max(worst[1], b[1])}
	}
	fmt.Println()
	verdict("µs per resource, worst case", worst[0]/1000, 30, true)
	verdict("kB per resource, worst case", worst[1]/1000, 2, true)
	if terraform == nil {
		fmt.Println("terraform is not in the PATH: nothing to compare with")
		return nil
	}
	if err := terraform.write("many", terraformMany(many)); err != nil {
		return err
	}
	t, err := measure(ctx, 1, contender{fmt.Sprintf("terraform plan, %d terraform_data", many), nil, func(ctx context.Context) error {
		return terraform.run(ctx, "many", "plan", "-lock=false", "-refresh=false")
	}})
	if err != nil {
		return err
	}
	each := t[0] / time.Duration(many)
	fmt.Printf("%-44s %8.1f µs per resource\n\n", "", float64(each)/1000)
	verdict("terraform / worst case, per resource", float64(each)/worst[0], 40, false)
	return nil
}

func validating(ctx context.Context, root, dir string, terraform *terraform, runs int) error {
	bin, err := harness.Build(ctx, root, dir, harness.Static)
	if err != nil {
		return err
	}
	ours, theirs := validateLines(1000)
	d := harness.Dir{Binary: bin, Path: filepath.Join(dir, "validate")}
	if err := d.Write("main.cf.hcl", ours); err != nil {
		return err
	}
	cs := []contender{{"validate, 1000 lines", nil, func(ctx context.Context) error { return succeeded(d.Run(ctx, "validate")) }}}
	if terraform != nil {
		if err := terraform.write("validate-tf", theirs); err != nil {
			return err
		}
		cs = append(cs, contender{"terraform validate, 1000 lines", nil, func(ctx context.Context) error { return terraform.run(ctx, "validate-tf", "validate") }})
	}
	t, err := measure(ctx, runs, cs...)
	if err != nil {
		return err
	}
	if terraform != nil {
		fmt.Println()
		verdict("terraform validate / validate", ratio(t[1], t[0]), 5, false)
	}
	return nil
}

// terraform is Terraform with no settings of the user's.
type terraform struct{ bin, dir, config string }

func newTerraform(dir string) (*terraform, error) {
	bin, err := exec.LookPath("terraform")
	if err != nil {
		return nil, nil
	}
	config := filepath.Join(dir, "terraform.rc")
	return &terraform{bin, dir, config}, os.WriteFile(config, []byte("disable_checkpoint = true\n"), 0o644)
}

// write makes a directory and initializes it; terraform_data is built in, so
// that nothing is fetched.
func (t *terraform) write(name, text string) error {
	if err := (harness.Dir{Path: filepath.Join(t.dir, name)}).Write("main.tf", text); err != nil {
		return err
	}
	return t.run(context.Background(), name, "init")
}

func (t *terraform) run(ctx context.Context, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, t.bin, append(args, "-no-color")...)
	cmd.Dir = filepath.Join(t.dir, name)
	cmd.Env = append(os.Environ(), "TF_CLI_CONFIG_FILE="+t.config, "TF_IN_AUTOMATION=1", "CHECKPOINT_DISABLE=1")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("terraform %v: %w\n%s", args, err, out[max(0, len(out)-2000):])
	}
	return nil
}
