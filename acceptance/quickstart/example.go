package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	_ "embed"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"al.essio.dev/pkg/shellescape"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/steps/lab"
)

// This file writes the copy of examples/quickstart, and runs clusterform in it.

// appFiles have the suffix later until the cluster runs.
var appFiles = []string{"app.cf.hcl", "image.cf.hcl"}

const later = ".later"

// withoutDocker has the edits for Apache's Mesos on hosts with only cgroups v2, as pairs of old and new text.
var withoutDocker = map[string][][2]string{
	"main.cf.hcl": {
		{`containerizers = ["docker", "mesos"]`, `launcher       = "posix"`},
		{`["cgroups/cpu", "cgroups/mem"]`, `["posix/cpu", "posix/mem"]`},
		{"\n    # The builder of Docker 20.10 needs http:// here.\n", ""},
		{`    docker { daemon = { insecure-registries = ["http://${local.registry}"] } }` + "\n", ""},
	},
	"app.cf.hcl": {
		{`image     = image.hello`, `command   = "exec perl -e \"$PROGRAM\""`},
		{`{ GREETING =`, `{ PROGRAM = file("hello.pl"), GREETING =`},
		{"    container = 8080\n", ""},
	},
}

// perlServer is the app that needs no image.
//
//go:embed hello.pl
var perlServer string

// dir is the directory of the copy.
func (q *quickstart) dir() string {
	if !q.docker {
		return filepath.Join(q.state.Dir, "examples-without-docker", "quickstart")
	}
	return filepath.Join(q.state.Dir, "examples", "quickstart")
}

// init writes the copy, unless an earlier run did: the user may have changed it.
func (q *quickstart) init(ctx context.Context) error {
	if _, err := os.Stat(q.dir()); err == nil {
		return nil
	}
	// An interrupted run must not leave half an example.
	draft := filepath.Join(q.state.Dir, "draft")
	if err := errors.Join(os.RemoveAll(draft), os.MkdirAll(filepath.Dir(q.dir()), 0o755)); err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, q.program(), "init", "-from=quickstart", draft).CombinedOutput(); err != nil {
		return fmt.Errorf("clusterform init: %w\n%s", err, out)
	}
	if !q.docker {
		if err := removeDocker(draft); err != nil {
			return err
		}
	}
	if err := errors.Join(q.certify(draft), renameAppFiles(draft, "", later)); err != nil {
		return err
	}
	return os.Rename(draft, q.dir())
}

func removeDocker(dir string) error {
	d := harness.Dir{Path: dir}
	for name, edits := range withoutDocker {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		text := string(content)
		for _, edit := range edits {
			if !strings.Contains(text, edit[0]) {
				return fmt.Errorf("%s of the example lacks %q", name, edit[0])
			}
			text = strings.Replace(text, edit[0], edit[1], 1)
		}
		if err := d.Write(name, text); err != nil {
			return err
		}
	}
	return errors.Join(d.Write("hello.pl", perlServer),
		os.Remove(filepath.Join(dir, "image.cf.hcl")), os.Remove(filepath.Join(dir, "registry.cf.hcl")))
}

// renameAppFiles changes the suffix of those that have the old one.
func renameAppFiles(dir, old, now string) error {
	for _, name := range appFiles {
		file := filepath.Join(dir, name)
		if err := os.Rename(file+old, file+now); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// certify replaces the example's certificate by one for the addresses of the lab.
func (q *quickstart) certify(dir string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "quickstart"}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0)}
	for _, h := range q.state.Hosts {
		template.IPAddresses = append(template.IPAddresses, h.Address.AsSlice())
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	write := func(name, kind string, content []byte) error {
		return os.WriteFile(filepath.Join(dir, "tls", name), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content}), 0o600)
	}
	return errors.Join(write("cert.pem", "CERTIFICATE", certificate), write("key.pem", "PRIVATE KEY", private))
}

// secret returns that of a principal. It follows from the lab's random password, so all runs have the same.
func (q *quickstart) secret(principal string) (string, error) {
	password, err := os.ReadFile(q.state.PasswordFile)
	return strings.TrimSpace(string(password)) + "-" + principal, err
}

// labVariables returns the hosts, the login and the secrets.
func (q *quickstart) labVariables() (string, error) {
	var b strings.Builder
	for _, variable := range []string{"masters", "agents"} {
		fmt.Fprintf(&b, "%s = {\n", variable)
		for _, h := range q.state.Hosts {
			if h.Name[0] == variable[0] {
				fmt.Fprintf(&b, "  %s = %q\n", h.Name, h.Address)
			}
		}
		b.WriteString("}\n")
	}
	fmt.Fprintf(&b, "user = %q\nidentity = %q\nknown_hosts = %q\nsecrets = {\n",
		lab.UserOps, q.state.IdentityFile, q.state.KnownHosts)
	for _, principal := range []string{"agent", "marathon", "ops"} {
		secret, err := q.secret(principal)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&b, "  %s = %q\n", principal, secret)
	}
	return b.String() + "}\n", nil
}

// mesosVariables returns the version and the flags of the agents, before or after the rollout.
func (q *quickstart) mesosVariables(rolledOut bool) string {
	mesos, flags := q.mesos, ""
	if q.clusterD || !q.docker { // the agents have only cgroups v2
		flags = `systemd_enable_support = "false", `
	}
	if q.clusterD {
		flags += `agent_subsystems = "cpu,memory", `
	}
	switch {
	case rolledOut && q.upgrade.File != "":
		mesos = q.upgrade
	case rolledOut:
		flags += `gc_delay = "3days"`
	}
	return fmt.Sprintf("mesos_version = %q\nmesos_deb = %q\nagent_flags = { %s }\n",
		mesos.Version, mesos.File, strings.TrimSuffix(flags, ", "))
}

// variablesFile returns the path of a file that clusterform reads by itself.
func (q *quickstart) variablesFile(name string) string {
	return filepath.Join(q.dir(), name+".auto.cfvars.hcl")
}

func (q *quickstart) setVariables(name, text string) error {
	return os.WriteFile(q.variablesFile(name), []byte(text), 0o600)
}

// clusterform shows a command, and runs it with the reader's terminal.
func (q *quickstart) clusterform(ctx context.Context, args ...string) error {
	fmt.Printf("\n$ clusterform %s\n", shellescape.QuoteCommand(args))
	cmd := exec.CommandContext(ctx, q.program(), args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = q.dir(), os.Stdout, os.Stderr
	// ^C must reach clusterform once: after a second signal, it wouldn't finish its running steps.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("clusterform %s: %w", args[0], err)
	}
	return nil
}
