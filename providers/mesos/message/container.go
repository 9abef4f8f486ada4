package message

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// Container has the volumes of a task (ContainerInfo).
type Container struct {
	Volumes []Mount
	Type    string // MESOS or DOCKER: the containerizer
	Docker  struct {
		Image        string
		Network      string // HOST, BRIDGE, NONE or USER
		Parameters   []Label
		VolumeDriver string `json:"volume_driver"` // with it, a relative host_path names a volume
	}
	Mesos struct {
		Image struct{ Docker struct{ Name string } }
	}
	Networks []Network `json:"network_infos"`
}

// Mount is a volume of a container.
type Mount struct {
	Mode          string
	ContainerPath string `json:"container_path"`
	HostPath      string `json:"host_path"`
	Source        struct {
		Type         string
		HostPath     struct{ Path string }         `json:"host_path"`
		DockerVolume struct{ Driver, Name string } `json:"docker_volume"`
	}
}

// Network is one that a container joins (NetworkInfo).
type Network struct {
	Name string `json:"name"`
}

// InDocker reports whether the containerizer docker runs the task.
func (c Container) InDocker() bool { return c.Type == "DOCKER" }

// Storage is a place on its host that a task may write to. One of the fields is set.
type Storage struct {
	Dir string
	// Volume is the name of one of Docker's volumes.
	Volume string
	// Unknown is the path in the container of a volume whose form isn't known.
	Unknown string
}

// keepNothing are the types of sources that leave no data on a host (Volume.Source in mesos.proto): it is in
// the sandbox or on a server.
var keepNothing = []string{"SANDBOX_PATH", "SECRET", "CSI_VOLUME"}

// isLocal reports whether a driver of Docker keeps volumes on the host, as local and local-persist do.
func isLocal(driver string) bool { return driver == "" || strings.HasPrefix(driver, "local") }

// Writable returns the places of the host that the task may write to, apart from its sandbox.
func (c Container) Writable() (all []Storage) {
	add := func(source string) {
		if path.IsAbs(source) {
			all = append(all, Storage{Dir: path.Clean(source)})
		} else if source != "" {
			all = append(all, Storage{Volume: source})
		}
	}
	for _, v := range c.Volumes {
		dir, named := cmp.Or(v.HostPath, v.Source.HostPath.Path), v.Source.DockerVolume
		switch {
		case v.Mode == "RO", slices.Contains(keepNothing, v.Source.Type):
		case path.IsAbs(dir), dir != "" && c.Docker.VolumeDriver != "" && isLocal(c.Docker.VolumeDriver):
			add(dir)
		case path.IsAbs(named.Name), named.Name != "" && isLocal(named.Driver):
			add(named.Name)
		case dir == "" && named.Name == "" && v.Source.Type != "":
			all = append(all, Storage{Unknown: v.ContainerPath})
		}
	}
	for _, p := range c.Docker.Parameters {
		add(MountedBy(p.Key, p.Value))
	}
	return all
}

// MountedBy returns the source that a parameter of docker run mounts for writing, "" for none.
func MountedBy(key, value string) (source string) {
	switch key {
	case "volume", "v":
		parts := strings.Split(value, ":")
		if len(parts) == 2 || len(parts) == 3 && !slices.Contains(strings.Split(parts[2], ","), "ro") {
			return parts[0]
		}
	case "mount":
		for option := range strings.SplitSeq(value, ",") {
			switch name, setting, _ := strings.Cut(option, "="); {
			case name == "source" || name == "src":
				source = setting
			case (name == "readonly" || name == "ro") && setting != "false" && setting != "0":
				return ""
			}
		}
	}
	return source
}
