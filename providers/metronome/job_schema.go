package metronome

import (
	_ "embed"
	"sync"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

//go:embed fields.txt
var fieldsText string

var fields = sync.OnceValue(func() *definition.Field { return definition.Fields(fieldsText) })

// nativeBlock has the fields of a run under their own names. Their types and defaults are in
// fields.txt.
type nativeBlock struct {
	Range diag.Range             `cf:",range"`
	JSON  providers.Attr[string] `cf:"json" doc:"an existing job, such as file(\"job.json\"); all other attributes override it"`

	Artifacts                  providers.Attr[definition.List]   `cf:"artifacts" reaches:"url:uri" doc:"files for the sandbox: uri, extract, executable, cache"`
	Docker                     providers.Attr[definition.Object] `cf:"docker" reaches:"image:image" doc:"forcePullImage, privileged and parameters of docker run; merged with image"`
	Env                        providers.Attr[definition.Object] `cf:"env" doc:"variables that refer to secrets, such as { PASSWORD = { secret = \"db\" } }; merged with env of the job"`
	GPUs                       providers.Attr[int]               `cf:"gpus" doc:"GPUs of each task"`
	MaxLaunchDelay             providers.Attr[int]               `cf:"maxLaunchDelay" doc:"maximum launch delay in seconds; default: 3600"`
	Networks                   providers.Attr[definition.List]   `cf:"networks" doc:"networks that tasks join: mode (host, container/bridge, container) and name"`
	Placement                  providers.Attr[definition.Object] `cf:"placement" doc:"constraints: a list of attribute, operator (IS, LIKE, UNLIKE) and value"`
	Restart                    providers.Attr[definition.Object] `cf:"restart" doc:"policy (NEVER or ON_FAILURE), and activeDeadlineSeconds: how long failed runs are retried"`
	Secrets                    providers.Attr[definition.Object] `cf:"secrets" doc:"secrets by name, for env and volumes; Metronome needs the secrets feature and a plugin"`
	TaskKillGracePeriodSeconds providers.Attr[int]               `cf:"taskKillGracePeriodSeconds" doc:"grace period before a task is killed"`
	UCR                        providers.Attr[definition.Object] `cf:"ucr" reaches:"image:id" doc:"image and privileged, for the Mesos containerizer instead of Docker"`
	User                       providers.Attr[string]            `cf:"user" doc:"user that tasks run as"`
	Volumes                    providers.Attr[definition.List]   `cf:"volumes" doc:"volumes with secrets: containerPath and secret"`
}
