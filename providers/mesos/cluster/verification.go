package cluster

import (
	"maps"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/libprocess"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// verificationFiles returns the declared contents of the files that say what a daemon presents and accepts.
func (c *Cluster) verificationFiles() map[string][]byte {
	if !c.TLS.On {
		return nil
	}
	return map[string][]byte{process.DefaultsPath: c.DefaultsFile().File.Content,
		tlsCertificate: []byte(c.TLS.block.Certificate.V.Reveal()), tlsCA: []byte(c.TLS.block.CA.V.Reveal())}
}

// askUnless is the query of the file's own resource: a host sends the content only if it isn't the declared one.
func askUnless(path string, declared []byte) steps.File {
	return linux.File{Path: path, Content: declared}.Queries()[0].(steps.File)
}

// AskTLS returns the queries of DeclaredTLS and FormerTLS.
func (c *Cluster) AskTLS() []plan.Query {
	files := c.verificationFiles()
	if files == nil {
		return nil
	}
	qs := []plan.Query{steps.Clock{}}
	for _, path := range []string{process.DefaultsPath, tlsCertificate, tlsCA} {
		qs = append(qs, askUnless(path, files[path]))
	}
	return qs
}

// DeclaredTLS describes a daemon on the host of these facts after its change.
func (c *Cluster) DeclaredTLS(d *Daemons, f plan.Facts) libprocess.TLS {
	return tlsOf(d, c.verificationFiles(), f)
}

// FormerTLS describes it by the files that its host has now. It returns the zero value and false if these are as
// declared, or weren't read.
func (c *Cluster) FormerTLS(d *Daemons, f plan.Facts) (_ libprocess.TLS, differs bool) {
	files := c.verificationFiles()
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

func tlsOf(d *Daemons, files map[string][]byte, f plan.Facts) libprocess.TLS {
	clock, _ := steps.Clock{}.In(f)
	t := libprocess.TLS{Variables: map[string]string{}, Now: clock.Now}
	for line := range strings.Lines(string(files[process.DefaultsPath])) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		t.Variables[name] = value
	}
	maps.Copy(t.Variables, d.environment)
	for name, path := range t.Variables {
		switch strings.TrimPrefix(name, "LIBPROCESS_") + "=" + path {
		case "SSL_CERT_FILE=" + tlsCertificate:
			t.Chain = linux.Certificates(files[path])
		case "SSL_CA_FILE=" + tlsCA:
			t.Authorities = linux.Certificates(files[path])
		}
	}
	return t
}
