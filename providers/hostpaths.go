package providers

import "path"

// PathUse says what tasks usually keep in a path of their host.
type PathUse int

const (
	DataPath      PathUse = iota
	SupportPath           // settings or programs; some apps keep data there too
	TransientPath         // logs, caches or temporary files
	SystemPath            // devices, sockets, the time zone or the host's identity, and never data
)

// pathUses follow the Filesystem Hierarchy Standard 3.0. The longest match counts.
var pathUses = map[string]PathUse{
	"/dev": SystemPath, "/proc": SystemPath, "/sys": SystemPath, "/run": SystemPath, "/var/run": SystemPath,
	"/etc/localtime": SystemPath, "/etc/timezone": SystemPath,
	"/etc/hostname": SystemPath, "/etc/machine-id": SystemPath, "/etc/os-release": SystemPath,

	"/etc": SupportPath, "/lib": SupportPath, "/usr/bin": SupportPath, "/usr/lib": SupportPath,

	"/tmp": TransientPath, "/var/cache": TransientPath, "/var/log": TransientPath,
}

// UseOf returns the use of a path of a host.
func UseOf(hostPath string) PathUse {
	if ext := path.Ext(hostPath); ext == ".sock" || ext == ".socket" {
		return SystemPath
	}
	for p := path.Clean(hostPath); p != path.Dir(p); p = path.Dir(p) {
		if use, known := pathUses[p]; known {
			return use
		}
	}
	return DataPath
}
