package source

import (
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
)

// These are the addresses in AVENTER-UG/ansible-mesos-stack, and in the Dockerfiles of m3scluster/clusterd.
const (
	ClusterDServer = "http://rpm.aventer.biz"
	ClusterDKey    = "https://www.aventer.biz/assets/support_aventer.asc"
)

// clusterDRepositories has those with Debian packages, by the ID and VERSION_ID of /etc/os-release.
var clusterDRepositories = map[string]struct{ path, suite string }{
	"debian 11":    {"/Debian", "bullseye"},
	"debian 12":    {"/Debian", "bookworm"},
	"ubuntu 22.04": {"/Ubuntu/jammy", "jammy"},
	"ubuntu 24.04": {"/Ubuntu/noble", "noble"},
}

type clusterDBlock struct {
	Range     diag.Range             `cf:",range"`
	KeySHA256 providers.Attr[string] `cf:"key_sha256" doc:"digest of the signing key, which the hosts download"`
	KeyURL    providers.Attr[string] `cf:"key_url" reaches:"url" doc:"URL of the signing key; default: https://www.aventer.biz/assets/support_aventer.asc"`
	Key       providers.Attr[string] `cf:"key" doc:"the signing key itself, ASCII-armoured, instead of a download: file(\"key.asc\")"`
	URL       providers.Attr[string] `cf:"url" reaches:"tree" doc:"address of a mirror with the directories Debian and Ubuntu; default: http://rpm.aventer.biz"`
}

func (s *Source) clusterD(in *providers.Instance, b *clusterDBlock) diag.List {
	if !b.Key.Set && !s.imaginary && !sha256Digest.MatchString(b.KeySHA256.V) {
		return diag.Errorf(b.KeySHA256.Place(b.Range), "Signing key without a valid digest", "key_sha256 must be the "+
			"digest of ClusterD's signing key, with 64 hexadecimal digits. Download the key, check it, and take "+
			"its digest:\n  curl -fsS %s | sha256sum | head -c64", b.KeyURL.Or(ClusterDKey))
	}
	apt := &aptBlock{Range: b.Range, URI: b.URL, Key: b.Key, KeyURL: b.KeyURL, KeySHA256: b.KeySHA256}
	if !b.Key.Set {
		apt.KeyURL.V, apt.KeyURL.Set = b.KeyURL.Or(ClusterDKey), true
	}
	server, files := strings.TrimRight(b.URL.Or(ClusterDServer), "/"), map[string]linux.File{}
	for name, row := range clusterDRepositories {
		apt.URI.V, apt.Suite.V = server+row.path, row.suite
		if ds := s.apt(in, apt); ds.HasErrors() {
			return ds
		}
		files[name] = s.repository.Sources
	}
	s.repository.Sources, s.repository.ByDistribution = files["debian 12"], files
	return nil
}

var sha256Digest = lazy.Compile(`^[0-9a-fA-F]{64}$`)
