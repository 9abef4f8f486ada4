package mirror

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/google/go-containerregistry/pkg/name"
	ocireg "github.com/google/go-containerregistry/pkg/registry"

	"github.com/clusterform/clusterform/images/buildkit/registry"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/limits"
)

// images is a registry that lies over all real ones: it takes what is pushed, and reads the rest from them.
type images struct {
	local    http.Handler
	upstream *registry.Client
	failures *failures
	// pushed has the repositories and the tags of Options.Tags, by their full names.
	pushed map[string]bool

	mu sync.Mutex
	// journal is the file of the manifests, which local has only in memory.
	journal string
}

// manifest is an entry of the journal.
type manifest struct {
	Path, Type string
	Content    []byte
}

func openImages(o Options, failed *failures) (*images, error) {
	blobs := filepath.Join(o.Dir, "blobs")
	if err := os.MkdirAll(blobs, 0o700); err != nil {
		return nil, err
	}
	s := &images{upstream: o.Upstream, failures: failed, pushed: map[string]bool{},
		journal: filepath.Join(o.Dir, "manifests.json")}
	s.local = ocireg.New(ocireg.WithBlobHandler(ocireg.NewDiskBlobHandler(blobs)), ocireg.WithReferrersSupport(true),
		ocireg.Logger(log.New(io.Discard, "", 0)))
	for _, text := range o.Tags {
		if tag, err := name.NewTag(text); err == nil { // its block reports any other
			s.pushed[tag.Name()], s.pushed[tag.Context().Name()] = true, true
		}
	}
	text, err := limits.ReadLarge(s.journal)
	if errors.Is(err, os.ErrNotExist) {
		return s, nil
	}
	for entries := json.NewDecoder(bytes.NewReader(text)); err == nil && entries.More(); {
		var m manifest
		if err = entries.Decode(&m); err == nil {
			s.put(httptest.NewRecorder(), m)
		}
	}
	return s, err
}

// objectPath matches the paths of the distribution specification: repository, kind of object, and its name.
var objectPath = lazy.Compile(`^/v2/(.+)/(manifests|blobs|referrers)/(uploads/?[^/]*|[^/]+)$`)

// serve answers a request for a registry, and reports whether it was one.
func (s *images) serve(w http.ResponseWriter, r *http.Request) bool {
	if r.URL.Path == "/v2/" {
		s.local.ServeHTTP(w, r)
		return true
	}
	parts := objectPath.FindStringSubmatch(r.URL.Path)
	if parts == nil {
		return false
	}
	repository, err := name.NewRepository(strings.Replace(r.Host, DockerHub, "docker.io", 1) + "/" + parts[1])
	if err != nil {
		return false
	}
	switch kind, object := parts[2], parts[3]; {
	case kind == "manifests" && r.Method == http.MethodPut:
		s.store(w, r)
	case reads(r) && s.isReal(r.Method, repository, kind, object) && !s.has(r):
		answer, err := s.upstream.Forward(r, repository.Name())
		s.failures.pass(w, r, answer, err)
	default:
		s.local.ServeHTTP(w, r)
	}
	return true
}

// DockerHub is the host from which Docker and Mesos pull images whose names have no registry.
const DockerHub = "registry-1.docker.io"

// isReal reports whether an object that is missing here may be read from its registry. A push first asks for its tag
// and its parts, and must not find those of an earlier, real push.
func (s *images) isReal(method string, repository name.Repository, kind, object string) bool {
	switch {
	case !s.pushed[repository.Name()]:
		return true
	case kind == "referrers":
		return false
	case strings.Contains(object, ":"): // a digest
		return method == http.MethodGet
	}
	return kind == "manifests" && !s.pushed[repository.Tag(object).Name()] && !strings.HasPrefix(object, "sha256-")
}

func (s *images) has(r *http.Request) bool {
	head, answer := r.Clone(r.Context()), httptest.NewRecorder()
	head.Method = http.MethodHead
	s.local.ServeHTTP(answer, head)
	return answer.Code == http.StatusOK
}

// mostManifest is the size of a manifest that registries should accept (distribution specification, "Push").
const mostManifest = 4 << 20

// store takes a manifest, and adds it to the journal.
func (s *images) store(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := manifest{Path: r.URL.Path, Type: r.Header.Get("Content-Type")}
	journal, err := os.OpenFile(s.journal, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err == nil {
		defer journal.Close()
		m.Content, err = limits.ReadAll(http.MaxBytesReader(w, r.Body, mostManifest))
	}
	if err == nil {
		err = json.NewEncoder(journal).Encode(m)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	s.put(w, m)
}

func (s *images) put(w http.ResponseWriter, m manifest) {
	r := httptest.NewRequest(http.MethodPut, "/", bytes.NewReader(m.Content))
	r.URL.Path = m.Path
	r.Header.Set("Content-Type", m.Type)
	s.local.ServeHTTP(w, r)
}
