package plan

import "maps"

// The same block and the same hosts may reach another cluster one day. So a diff says in which cluster
// it found its object (Change.Cluster), and ledgers and saved plans store that id.

// These keys are in the data of a claim, which older releases can read.
const (
	clusterKey = "cluster_id"
	objectKey  = "object_id"
)

// Cluster returns the id of the cluster that the object was last seen in; "" if that is unknown.
func (c Claim) Cluster() string { return c.Data[clusterKey] }

// InCluster returns the claim with the id of its cluster, unless that is "".
func (c Claim) InCluster(id string) Claim { return c.with(clusterKey, id) }

// Object returns the last Change.Object; "" if there was none.
func (c Claim) Object() string { return c.Data[objectKey] }

// OfObject returns the claim with the id of its object, unless that is "".
func (c Claim) OfObject(id string) Claim { return c.with(objectKey, id) }

func (c Claim) with(key, id string) Claim {
	if id != "" {
		data := map[string]string{}
		maps.Copy(data, c.Data)
		data[key] = id
		c.Data = data
	}
	return c
}

// OtherCluster reports whether two ids are known, and differ.
func OtherCluster(a, b string) bool { return a != "" && b != "" && a != b }
