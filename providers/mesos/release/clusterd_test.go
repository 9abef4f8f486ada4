package release

import (
	"testing"

	version "github.com/hashicorp/go-version"
)

func TestFlagsOfClusterD(t *testing.T) {
	apache := func(v string) *version.Version { return version.Must(version.NewVersion(v)) }
	for _, c := range []struct {
		flag string
		in   *version.Version
		has  bool
	}{
		{"cleanup_log_files", ClusterD("0.5.1"), true},
		{"cleanup_log_files", ClusterD("0.10.0"), true},
		{"cleanup_log_files", ClusterD(""), true},
		{"cleanup_log_files", ClusterD("0.4.0"), false},
		{"cleanup_log_files", apache("1.12.0"), false},
		{"xfs_quota_headroom", ClusterD("0.5.0"), true},
		{"xfs_quota_headroom", ClusterD("0.4.0"), false},
		{"xfs_quota_headroom", apache("1.11.0-2.0.1"), false},
		{"http_cors_allowed_origins", ClusterD("0.9.0"), false},
	} {
		if _, found := Flags().Lookup(Agent, c.flag, c.in); found.Accepted() != c.has {
			t.Errorf("%s in %s: %s", c.flag, Name(c.in), found.Status)
		}
	}
	for pkg, want := range map[string]string{
		"1.11.0-0.9.0.debian12": "0.9.0", "1.11.0-0.7.1": "0.7.1", "1.11.0-2.0.1": "", "0.28.0-0.2.190.debian81": "",
	} {
		if got := ClusterDRelease(pkg); got != want {
			t.Errorf("the release of %s is %q", pkg, got)
		}
	}
}
