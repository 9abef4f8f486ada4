package mesos

import (
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/libprocess"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// askUnless is the query of the file's own resource: a host sends the content only if it isn't the declared one.
func askUnless(path string, declared []byte) steps.File {
	return linux.File{Path: path, Content: declared}.Queries()[0].(steps.File)
}

// askTLS returns the queries of declaredTLS and formerTLS.
func (c *deployment) askTLS() []plan.Query {
	files := c.VerificationFiles()
	if files == nil {
		return nil
	}
	qs := []plan.Query{steps.Clock{}}
	for _, path := range slices.Sorted(maps.Keys(files)) {
		qs = append(qs, askUnless(path, files[path]))
	}
	return qs
}

// declaredTLS describes a daemon on the host of these facts after its change.
func (c *deployment) declaredTLS(d *cluster.Daemons, f plan.Facts) libprocess.TLS {
	return tlsOf(d, c.VerificationFiles(), f)
}

// formerTLS describes it by the files that its host has now. It returns the zero value and false if these are as
// declared, or weren't read.
func (c *deployment) formerTLS(d *cluster.Daemons, f plan.Facts) (_ libprocess.TLS, differs bool) {
	files := c.VerificationFiles()
	for path, declared := range files {
		have, read := askUnless(path, declared).In(f)
		if !read || have.Digest == plan.Hash(declared) || have.Kind == steps.Absent && len(declared) == 0 {
			continue
		}
		if files[path], differs = have.Content, true; have.Truncated {
			files[path] = nil
		}
	}
	if !differs {
		return libprocess.TLS{}, false
	}
	return tlsOf(d, files, f), true
}

func tlsOf(d *cluster.Daemons, files map[string][]byte, f plan.Facts) libprocess.TLS {
	clock, _ := steps.Clock{}.In(f)
	t := libprocess.TLS{Variables: map[string]string{}, Now: clock.Now}
	for line := range strings.Lines(string(files[process.DefaultsPath])) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		t.Variables[name] = value
	}
	maps.Insert(t.Variables, d.Environment())
	for name, path := range t.Variables {
		switch strings.TrimPrefix(name, "LIBPROCESS_") {
		case "SSL_CERT_FILE":
			t.Chain = linux.Certificates(files[path])
		case "SSL_CA_FILE":
			t.Authorities = linux.Certificates(files[path])
		}
	}
	return t
}
