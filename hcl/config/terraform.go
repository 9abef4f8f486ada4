package config

import (
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
)

// habits maps blocks and arguments of Terraform, which many users know, to their equivalents here.
var habits = map[string]string{
	"terraform":             `Set the version in a clusterform block: clusterform { required_version = ">= 0.1" }. There is no backend: the hosts hold the state.`,
	"provider":              "All providers are built in. Set how to reach hosts in host and ssh blocks.",
	"resource":              `The type of a thing is the type of its block: file "motd" { … }.`,
	"data":                  "Read files with functions such as file, csvdecode and jsondecode, and other sources with the from block of a variable.",
	"moved":                 "Leave it out: files, packages and services are known by their path or name on the host, whatever the block is called.",
	"import":                "Leave it out: a block takes over what is on the host already, and plan shows what differs.",
	"removed":               "Leave it out: plan shows what is removed because no block declares it any more.",
	"provisioner":           `Use a command block: command "NAME" { on = …, command = "…", run_on = … }.`,
	"connection":            "Set how to reach hosts in host and ssh blocks.",
	"create_before_destroy": "Leave it out. Files are replaced atomically, and the plan shows which hosts a rollout takes down.",
	"replace_triggered_by":  "Use restart_on in a service block, or run_on in a command block.",
}

var resourceHeader = lazy.Compile(`^resource\s+"([^"]+)"\s+"([^"]+)"`)

// unexpected reports blocks and arguments that a schema doesn't have, with the equivalent for
// those of Terraform, and says whether one of them is an error.
func (d *decoder) unexpected(ds hcl.Diagnostics) bool {
	for _, x := range Diags(ds) {
		if remedy := d.remedy(x.Subject); remedy != "" {
			x.Detail = strings.TrimSpace(x.Detail) + " " + remedy
		}
		d.ds = append(d.ds, x)
	}
	return ds.HasErrors()
}

func (d *decoder) remedy(at *diag.Range) string {
	if at == nil {
		return ""
	}
	src := d.m.Sources[at.File]
	if at.Start.Byte > at.End.Byte || at.End.Byte > len(src) {
		return ""
	}
	word := strings.Trim(string(src[at.Start.Byte:at.End.Byte]), `"`)
	word, _, _ = strings.Cut(word, " ")
	if m := resourceHeader.FindSubmatch(src[at.Start.Byte:]); m != nil {
		if _, known := d.kinds[string(m[1])]; known {
			return fmt.Sprintf("Write %s %q { … }: the type of a thing is the type of its block.", m[1], m[2])
		}
	}
	return habits[word]
}
