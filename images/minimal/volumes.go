package minimal

import (
	"fmt"
	"maps"
	"slices"
)

// volumes finds the volumes that the image's user can't write to. Docker gives a new volume the owner
// and mode of its directory in the image, and makes it root's if there is none. A test may miss
// this, because the app only writes later, or because a tmpfs replaces the volume.
func (c *chain) volumes() {
	for _, dir := range slices.Sorted(maps.Keys(c.t.config.Config.Volumes)) {
		n, _ := c.t.lookup(dir, true)
		state := "The image lacks this directory, so a new volume there belongs to root"
		if n == nil {
			n = &node{mode: 0o755}
		} else {
			state = fmt.Sprintf("A new volume gets the mode %04o and the owner %d:%d of this directory", n.mode, n.uid, n.gid)
		}
		if !c.user.may(n, 2) {
			c.out = append(c.out, Finding{Rule: "volume", Kind: Missing, Severity: Warning, Path: dir,
				Why: fmt.Sprintf("%s. The user %s can't write to it.", state, c.user),
				Do:  fmt.Sprintf("Add directory %q { owner = %q }, or run chown in a Dockerfile.", dir, c.user.name)})
		}
	}
}
