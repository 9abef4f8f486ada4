package source

import (
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

type containerBlock struct {
	Range      diag.Range                           `cf:",range"`
	Image      providers.Attr[string]               `cf:"image,required" reaches:"image" doc:"image with a tag or a digest. For Marathon or Metronome, it must have Java and libmesos, and start the framework as its ENTRYPOINT. For Mesos, it must have mesos-master and mesos-agent in its PATH. With the Docker containerizer, executors also run in the image, so it needs the docker binary and no ENTRYPOINT"`
	Privileged providers.Attr[bool]                 `cf:"privileged" doc:"agents run in privileged containers; default: true. Tasks in Docker containers also work with false; persistent volumes then need --cap-add=SYS_ADMIN in options"`
	Options    providers.Attr[providers.StringList] `cf:"options" doc:"additional arguments of docker run, such as --volume /data:/data; the containers of executors do not get them"`
}

var imageName = lazy.Compile(`^[a-z0-9][a-zA-Z0-9._:/@-]*$`)

// ours are arguments of docker run that the start wrapper gives.
var ours = map[string]bool{"--name": true, "--net": true, "--network": true, "--pid": true, "--restart": true, "--rm": true, "--detach": true, "-d": true, "--entrypoint": true}

// CheckImage refuses invalid image names, and images without a fixed version.
func CheckImage(image providers.Attr[string]) diag.List {
	var ds diag.List
	if !imageName.MatchString(image.V) {
		ds = append(ds, diag.Errorf(image.At, "Not the name of an image",
			"%q isn't an image name. Write one such as registry.example.com/app:1.11.0.", image.V)...)
	}
	last := image.V[strings.LastIndexByte(image.V, '/')+1:]
	_, tag, tagged := strings.Cut(last, ":")
	if !tagged || tag == "latest" {
		ds = append(ds, diag.Errorf(image.At, "Image without a version",
			"%s can change at any time, so hosts could run different versions. "+
				"Use a tag other than latest, or a digest: image = \"%s:1.11.0\".",
			image.V, strings.TrimSuffix(image.V, ":latest"))...)
	}
	return ds
}

func checkImage(b *containerBlock) diag.List {
	ds := CheckImage(b.Image)
	for _, o := range b.Options.V {
		name, _, _ := strings.Cut(o, "=")
		if ours[name] {
			ds = append(ds, diag.Errorf(b.Options.At, "Option that is set already", "The units already pass %s to the containers, and restart them. Remove it.", name)...)
		}
	}
	return ds
}

// pull pulls an image on a host. An image that the host has isn't pulled again, even if its tag now
// refers to another one.
func pull(image string) linux.Command {
	return linux.Command{
		Label: "pull " + image, ID: "pull " + image,
		Script: `if ! command -v docker >/dev/null 2>&1; then
  echo "Docker is not installed on this host: declare a docker block for it" >&2
  exit 1
fi
exec docker pull ` + steps.Quote(image),
		Unless: "docker image inspect " + steps.Quote(image) + " >/dev/null 2>&1",
	}
}
