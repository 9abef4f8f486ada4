package main

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/steps/lab"
)

// A host has 4 directories with 8 files each, and 4 services: 40 resources.
const (
	directories       = 4
	filesPerDirectory = 8
)

var units = []string{"ssh", "dbus", "systemd-journald", "systemd-logind"}

func directoryPath(d int) string { return fmt.Sprintf("/srv/bench%d", d) }
func filePath(d, f int) string   { return fmt.Sprintf("%s/file%d", directoryPath(d), f) }
func fileContent(d, f int) string {
	return strings.Repeat(fmt.Sprintf("file %d of directory %d\n", f, d), 20)
}

// configuration declares the 40 resources on every host of the lab.
func configuration(s *lab.State) string {
	var b strings.Builder
	b.WriteString(harness.HostsHCL(s, "root", false))
	var all []string
	for _, h := range s.Hosts {
		all = append(all, "host."+h.Name)
	}
	fmt.Fprintf(&b, "\nlocals {\n  all = [%s]\n}\n", strings.Join(all, ", "))
	for d := range directories {
		fmt.Fprintf(&b, "\ndirectory \"d%d\" {\n  on   = local.all\n  path = %q\n  mode = \"0755\"\n}\n", d, directoryPath(d))
		for f := range filesPerDirectory {
			fmt.Fprintf(&b, "\nfile \"f%d_%d\" {\n  on         = local.all\n  path       = %q\n  content    = %q\n  depends_on = [directory.d%d]\n}\n", d, f, filePath(d, f), fileContent(d, f), d)
		}
	}
	for i, unit := range units {
		fmt.Fprintf(&b, "\nservice \"s%d\" {\n  on      = local.all\n  name    = %q\n  running = true\n}\n", i, unit)
	}
	return b.String()
}

// playbook is the same for Ansible.
func playbook() string {
	var b strings.Builder
	b.WriteString("- hosts: all\n  gather_facts: false\n  tasks:\n")
	for d := range directories {
		fmt.Fprintf(&b, "    - file: {path: %s, state: directory, mode: '0755', owner: root, group: root}\n", directoryPath(d))
		for f := range filesPerDirectory {
			fmt.Fprintf(&b, "    - copy: {dest: %s, content: %q, mode: '0644', owner: root, group: root}\n", filePath(d, f), fileContent(d, f))
		}
	}
	for _, unit := range units {
		fmt.Fprintf(&b, "    - systemd: {name: %s, state: started}\n", unit)
	}
	return b.String()
}

func inventory(s *lab.State) string {
	var b strings.Builder
	b.WriteString("[all]\n")
	for _, h := range s.Hosts {
		fmt.Fprintf(&b, "%s\n", h.Name)
	}
	fmt.Fprintf(&b, "\n[all:vars]\nansible_user=root\nansible_ssh_common_args=-F %s\nansible_python_interpreter=/usr/bin/python3\n", s.SSHConfig)
	return b.String()
}

// terraformMany declares n values that Terraform plans to create.
func terraformMany(n int) string {
	return fmt.Sprintf("resource \"terraform_data\" \"r\" {\n  count = %d\n  input = \"file /etc/bench${count.index} with a line of content, mode 0644, owner root\"\n}\n", n)
}

// validateLines are directories of about that many lines, in seven-line blocks
// with a reference each: for clusterform and for Terraform.
func validateLines(lines int) (ours, terraforms string) {
	var a, b strings.Builder
	a.WriteString("variable \"mode\" {\n  type    = string\n  default = \"0644\"\n}\n\nhost \"h\" {\n  address = \"10.0.0.1\"\n}\n\n")
	b.WriteString("variable \"mode\" {\n  type    = string\n  default = \"0644\"\n}\n\nlocals {\n  h = \"10.0.0.1\"\n}\n\n")
	for i := 0; 9+7*i < lines; i++ {
		fmt.Fprintf(&a, "file \"f%d\" {\n  on      = host.h\n  path    = \"/etc/bench/f%d\"\n  content = \"line ${host.h.address}\\n\"\n  mode    = var.mode\n  owner   = \"root\"\n}\n", i, i)
		fmt.Fprintf(&b, "resource \"terraform_data\" \"f%d\" {\n  input = {\n    path    = \"/etc/bench/f%d\"\n    content = \"line ${local.h}\\n\"\n    mode    = var.mode\n  }\n}\n", i, i)
	}
	return a.String(), b.String()
}
