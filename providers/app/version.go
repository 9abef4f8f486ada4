package app

import (
	"strconv"
	"strings"
)

// Version names a state of an app on a platform that keeps no versions itself: the digest of a
// definition, and a number of tasks. Platforms store it as text, such as 5f1c09be22d7x3.
type Version struct {
	Digest    string
	Instances int // negative if the version leaves that open
}

// ParseVersion reads the text of a version, or a digest alone.
func ParseVersion(text string) Version {
	digest, count, _ := strings.Cut(text, "x")
	instances, err := strconv.Atoi(count)
	if err != nil {
		instances = -1
	}
	return Version{Digest: digest, Instances: instances}
}

func (v Version) String() string { return v.Digest + "x" + strconv.Itoa(v.Instances) }
