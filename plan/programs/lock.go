package programs

import (
	"embed"
	"encoding/json"
	"slices"
	"sync"
)

// built has the lock file. After go generate, it also has the programs, which Git ignores.
//
//go:embed built
var built embed.FS

// LockFile has a Lock for each main package. Its path is relative to this package.
const LockFile = "built/lock.json"

// Lock has all that decides the bytes of a program, and their digests.
type Lock struct {
	Toolchain string   `json:"toolchain"`
	Modules   []string `json:"modules,omitempty"` // lines of go.sum
	Source    string   `json:"source"`            // see Source.Digest
	Files     Files    `json:"files"`
	// Earlier are versions that hosts may have, the oldest first.
	Earlier []Version `json:"earlier,omitempty"`
}

// Files has a program's file for each architecture, as Go names it.
type Files map[string]File

// File identifies an executable for Linux.
type File struct {
	Digest string `json:"sha256"`
	Size   int64  `json:"size"`
}

// Version is an earlier version of a program.
type Version struct {
	Files Files `json:"files"`
	// Outdated has the uses for which this version and all before it must be replaced, with the reason for plans.
	Outdated map[string]string `json:"outdated"`
}

// Judge reports whether a file is good for a use. For an outdated version, it also returns the reasons.
func (l Lock) Judge(use, arch, digest string) (good bool, reasons []string) {
	for _, v := range slices.Backward(append(slices.Clip(l.Earlier), Version{Files: l.Files})) {
		if reason, outdated := v.Outdated[use]; outdated {
			reasons = append(reasons, reason)
		}
		if f, exists := v.Files[arch]; exists && f.Digest == digest {
			return reasons == nil, reasons
		}
	}
	return false, nil
}

var locks = sync.OnceValue(func() (all map[string]Lock) {
	text, _ := built.ReadFile(LockFile)
	if err := json.Unmarshal(text, &all); err != nil {
		panic("programs: " + LockFile + ": " + err.Error())
	}
	return all
})
