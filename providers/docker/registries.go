package docker

import (
	"fmt"
	"time"

	"github.com/clusterform/clusterform/steps"
)

// reachRegistry pulls a tag that doesn't exist, so it downloads nothing and needs no credentials. The engine has no
// status for its errors. These words come from registries; any other error counts as no answer.
const reachRegistry = `said=$(timeout 5 %s 2>&1)
case $said in
*'manifest unknown'* | *'name unknown'* | *%s*'not found'* | *'access denied'* | *denied:*) exit 0 ;;
*[Uu]nauthorized* | *'no basic auth'* | *'authentication required'* | *'403 Forbidden'*) exit 0 ;;
esac
echo "Docker can no longer pull images: ${said:-no answer within 5s}" >&2; exit 1`

// Reaches succeeds if the engine gets an answer from the registry of a repository, with its own settings for TLS,
// mirrors and proxies.
func (e *Engine) Reaches(repository string) steps.Output {
	const tag = "clusterform-no-such-tag"
	pull := e.client() + " pull " + steps.Quote(repository+":"+tag)
	return steps.Output{Script: e.running() + " || exit 1\n" + fmt.Sprintf(reachRegistry, pull, tag),
		Timeout: 10 * time.Second}
}
