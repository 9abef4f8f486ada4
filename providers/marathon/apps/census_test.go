package apps

import (
	"cmp"
	"testing"
)

func TestOwnerOfTask(t *testing.T) {
	const uuid = "0f8e1c2a-1111-2222-3333-444455556666"
	const instance = "shop_web.v2.instance-" + uuid
	for id, listed := range map[string]string{
		instance + "._app.3": "", "shop_web.v2." + uuid: "", "shop_web.v2." + uuid + ".2": "",
		instance + ".sidecar.1": instance, instance + ".sidecar": instance,
	} {
		if w := ownerOfTask(id); w.Name != "/shop/web.v2" || w.Tasks[0].ID != cmp.Or(listed, id) {
			t.Errorf("%s: %+v", id, w)
		}
	}
}
