package process

import (
	"fmt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/steps"
)

// imageStoreText prints whether an engine describes images as Apache's agents need it, and nothing if it doesn't run.
// An engine without images is judged by its version. Connecting would make systemd start a stopped one.
const imageStoreText = `[ ! -d /run/systemd/system ] || systemctl is-active --quiet docker || exit 0
export DOCKER_HOST=%s DOCKER_API_VERSION=%s
info=$(docker info --format '{{.ServerVersion}} {{.DriverStatus}}') || exit 0
[ "${info#*io.containerd.snapshotter}" != "$info" ] || exec echo fit
image=$(docker images -q | head -n 1)
if [ -z "$image" ]; then [ "${info%%%%.*}" -lt 29 ]
else docker inspect "$image" | grep -q '"ContainerConfig": *{'
fi && echo fit || echo unfit`

// InContainerd is the cause in messages about an unfit engine.
const InContainerd = "The engine on this host keeps its images in containerd."

// ImageStore asks the engine of an agent that relies on an old version of Docker's API.
type ImageStore struct{ steps.Output }

func AskImageStore(socket, api string) *ImageStore {
	script := fmt.Sprintf(imageStoreText, steps.Quote("unix://"+socket), steps.Quote(api))
	return &ImageStore{steps.Output{Script: script}}
}

func (s *ImageStore) Answers(f plan.Facts) bool {
	answer, _ := s.In(f)
	return len(answer.Stdout) > 0
}

func (s *ImageStore) Unfit(f plan.Facts) bool {
	answer, _ := s.In(f)
	return string(answer.Stdout) == "unfit\n"
}

// Verify fails on an unfit engine that the plan couldn't ask.
func (s *ImageStore) Verify() plan.Operation {
	return minimum.ClassicStore.Verify(`[ "$(`+s.Script+`)" = unfit ]`, InContainerd)
}
