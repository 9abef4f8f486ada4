package from

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/inventory"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/providers"
)

// path returns a path of the block as seen from the working directory.
func (s source) path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(s.dir, name)
}

// isFile reports whether the source can be read without a program.
func (s source) isFile() bool {
	info, err := os.Stat(s.path(s.Terraform.V))
	return s.Ansible.Set && !s.Program.Set || s.Terraform.Set && err == nil && info.Mode().IsRegular()
}

// missing reports a path that can't be used. ansible-inventory would only warn, and list no hosts.
func (s source) missing(name string) diag.List {
	if _, err := os.Stat(s.path(name)); err != nil {
		return s.errorf("%s: %v. Paths start at the directory of the configuration.", s.path(name), errors.Unwrap(err))
	}
	return nil
}

// terraform returns the outputs by name. Sensitive outputs are marked.
func (s source) terraform(ctx context.Context) (cty.Value, diag.List) {
	all, ds := s.terraformJSON(ctx)
	if ds != nil {
		return all, ds
	}
	if !member(all, "terraform_version").IsNull() && member(all, "outputs").Type().IsObjectType() { // a state file
		all = member(all, "outputs")
	}
	const remedy = "This isn't the result of terraform output -json. Run that without the name of an output."
	if !all.Type().IsObjectType() {
		return all, s.errorf(remedy)
	}
	outputs := all.AsValueMap()
	for name, o := range outputs {
		if member(o, "type").IsNull() || !o.Type().HasAttribute("value") {
			return all, s.errorf(remedy)
		}
		if outputs[name] = member(o, "value"); member(o, "sensitive").RawEquals(cty.True) {
			outputs[name] = outputs[name].Mark(providers.SensitiveMark)
		}
	}
	if len(outputs) == 0 {
		return all, s.errorf("%s has no outputs. Check the backend and the workspace, and apply it first.",
			s.Terraform.V)
	}
	return cty.ObjectVal(outputs), nil
}

func (s source) terraformJSON(ctx context.Context) (cty.Value, diag.List) {
	if ds := s.missing(s.Terraform.V); ds != nil {
		return cty.NilVal, ds
	}
	if !s.isFile() {
		return s.runJSON(ctx, s.program("terraform", "tofu"), "-chdir="+s.Terraform.V, "output", "-json", "-no-color")
	}
	file := s.path(s.Terraform.V)
	text, err := limits.ReadFile(os.DirFS(filepath.Dir(file)), filepath.Base(file))
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		err = failed.Err
	}
	if err != nil {
		return cty.NilVal, s.errorf("%s: %v.", file, err)
	}
	text, ds := config.Text(text, file)
	if ds != nil {
		return cty.NilVal, ds
	}
	v, where := parseJSON(text)
	if where != "" {
		return v, s.errorf("%s isn't valid JSON%s. Write it again with terraform output -json.", file, where)
	}
	return v, nil
}

// ansible returns the hosts of an inventory by name, with the attributes of a host block.
func (s source) ansible(ctx context.Context) (cty.Value, diag.List) {
	in, line := inventory.Ansible{Groups: s.Groups.V, Labels: s.Labels.V}, []string{s.Program.V, "--list"}
	for _, name := range s.Ansible.V {
		if ds := s.missing(name); ds != nil {
			return cty.NilVal, ds
		}
		in.Paths, line = append(in.Paths, s.path(name)), append(line, "--inventory="+name)
	}
	if s.Program.Set {
		// By default it skips an inventory that fails, and succeeds with the rest.
		text, ds := s.run(ctx, line, "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED=true")
		if in.Listed = append([]byte{}, text...); ds != nil {
			return cty.NilVal, ds
		}
	}
	list, ds := in.Read()
	for i := range ds {
		ds[i].Subject = cmp.Or(ds[i].Subject, s.Groups.Place(s.At()).Ptr())
	}
	if len(list) == 0 && !ds.HasErrors() {
		ds = append(ds, s.errorf("The inventory has no such hosts. Check it with ansible-inventory --graph.")...)
	}
	hosts := map[string]cty.Value{}
	for _, h := range list {
		hosts[h.Name] = hostValue(h)
	}
	return cty.ObjectVal(hosts), ds
}

// hostValue has null for settings that the inventory leaves open, so that those of the ssh block apply.
func hostValue(h inventory.Host) cty.Value {
	v := map[string]cty.Value{"port": cty.NullVal(cty.Number), "labels": cty.MapValEmpty(cty.String)}
	for name, text := range map[string]string{"address": cmp.Or(h.Address, h.Name), "user": h.User,
		"identity": h.Identity, "proxy_jump": h.Jump, "config_file": h.Config} {
		if v[name] = cty.StringVal(text); text == "" {
			v[name] = cty.NullVal(cty.String)
		}
	}
	if h.Port != 0 {
		v["port"] = cty.NumberIntVal(int64(h.Port))
	}
	labels := map[string]cty.Value{}
	for _, l := range h.Labels {
		labels[l[0]] = cty.StringVal(l[1])
	}
	if len(labels) > 0 {
		v["labels"] = cty.MapVal(labels)
	}
	var groups []cty.Value // at least the group all
	for _, name := range slices.Sorted(slices.Values(h.Groups)) {
		groups = append(groups, cty.StringVal(name))
	}
	v["groups"] = cty.ListVal(groups)
	return cty.ObjectVal(v)
}
