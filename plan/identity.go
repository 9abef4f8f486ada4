package plan

// Identity tells which cluster answers on a lane of Desired.APIs. Names of contexts and addresses of servers don't:
// both get reused. Such a lane adds this fact to every reading.
type Identity struct {
	Server string `json:"server"`
	// ID is the cluster's own, "" if the login may not read it.
	ID string `json:"id,omitempty"`
	// Authority is a digest of the certificate authority that the server was checked with.
	Authority string `json:"authority,omitempty"`
}

func (Identity) Key() string { return "identity" }

// In returns false for a host, and for a cluster that doesn't exist yet.
func (i Identity) In(f Facts) (Identity, bool) {
	found, ok := f[i.Key()].(Identity)
	return found, ok
}

// Is reports whether both are the same cluster.
func (i Identity) Is(other Identity) bool {
	if i.ID != "" && other.ID != "" {
		return i.ID == other.ID
	}
	return i.Server == other.Server && i.Authority == other.Authority
}

func (i Identity) String() string {
	if i.ID == "" {
		return "the cluster at " + i.Server
	}
	return "the cluster " + i.ID + " at " + i.Server
}
