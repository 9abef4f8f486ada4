package steps

import "github.com/clusterform/clusterform/plan"

// FilesOf returns the paths of the files that operations write, restore or remove.
func FilesOf(ops []plan.Operation) (paths []string) {
	for _, op := range ops {
		switch op := op.(type) {
		case WriteFile:
			paths = append(paths, op.Path)
		case Restore:
			paths = append(paths, op.Path)
		case Remove:
			paths = append(paths, op.Path)
		}
	}
	return paths
}
