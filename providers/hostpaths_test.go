package providers

import "testing"

func TestUseOf(t *testing.T) {
	for path, want := range map[string]PathUse{
		"/var/run/docker.sock": SystemPath, "/etc/localtime": SystemPath, "/etc/gitlab/": SupportPath,
		"/etc/hostname": SystemPath, "/var/log/web": TransientPath,
		"/tmp/../srv": DataPath, "/library": DataPath, "/": DataPath, "orders": DataPath,
	} {
		if got := UseOf(path); got != want {
			t.Errorf("%s: %d, want %d", path, got, want)
		}
	}
}
