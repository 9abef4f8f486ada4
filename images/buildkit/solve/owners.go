package solve

import (
	"context"
	"fmt"
	"strings"

	gateway "github.com/moby/buildkit/frontend/gateway/client"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/builder"
)

// owners checks that the image has the users and groups that own files by name. It only looks at
// steps that the image needs anyway, with the same caches.
func owners(ctx context.Context, gw gateway.Client, c *builder.Conn, img *images.Image, imports []gateway.CacheOptionsEntry) error {
	for _, n := range img.Named {
		ref, err := evaluate(ctx, gw, n.Files, img.Platform, imports)
		if err != nil {
			return err
		}
		user, group, _ := strings.Cut(n.Owner, ":")
		for _, who := range []struct{ name, kind, file string }{{user, "user", "/etc/passwd"}, {group, "group", "/etc/group"}} {
			if strings.Trim(who.name, "0123456789") == "" {
				continue
			}
			var text []byte
			if ref != nil { // nil is an empty file system
				if text, err = ref.ReadFile(ctx, gateway.ReadRequest{Filename: who.file}); err != nil && (ctx.Err() != nil || died(c, err)) {
					return err
				}
			}
			if !strings.Contains("\n"+string(text), "\n"+who.name+":") {
				return &StepError{At: n.At.Ptr(), Text: fmt.Sprintf("there is no %s %q in %s at this step, so that the files would belong to root. Create it in an earlier step, or write its number", who.kind, who.name, who.file)}
			}
		}
	}
	return nil
}
