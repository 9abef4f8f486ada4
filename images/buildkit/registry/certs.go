package registry

import (
	"os"
	"path/filepath"

	"github.com/clusterform/clusterform/plan/limits"
)

// dockersAuthorities returns the certificates that Docker trusts for a registry, as PEM. The places are those of
// Docker Engine, of its rootless mode and of Docker Desktop.
func dockersAuthorities(registry string) (pem []byte) {
	dirs := []string{"/etc/docker"}
	if home, err := os.UserHomeDir(); err == nil {
		dirs = append(dirs, filepath.Join(home, ".config", "docker"), filepath.Join(home, ".docker"))
	}
	for _, dir := range dirs {
		files, _ := filepath.Glob(filepath.Join(dir, "certs.d", registry, "*.crt"))
		for _, file := range files {
			text, _ := limits.ReadSmall(file) // without it, the error names the unknown authority
			pem = append(append(pem, text...), '\n')
		}
	}
	return pem
}
