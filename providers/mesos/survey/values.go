package survey

import (
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// ReadBack returns the attributes and blocks that adopt makes of one structured flag. If its value names a file,
// content is that file's. ok is false if adopt would leave the flag in flags, or has a remark on it.
func ReadBack(flag, value, content string) (b providers.Body, ok bool) {
	if value == "" {
		return b, true
	}
	file := strings.TrimPrefix(value, "file://")
	d := &liveDaemon{flags: map[string]string{flag: value},
		facts: plan.Facts{text(file).Key(): steps.FileFact{Kind: steps.Regular, Content: []byte(content)}}}
	c := &running{}
	c.rules(&b, d)
	d.take("acls")
	c.domain(&b, []*liveDaemon{d})
	d.modules(&b, path.Base(file))
	d.registries(&b)
	d.offer(&b)
	return b, !d.has(flag) && d.notes == nil
}
