package kubernetes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"testing"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

const pods = `
 "ports": [{"name": "dns", "port": 53, "protocol": "UDP"}, {"name": "http", "port": 81, "protocol": "TCP"}],
 "endpoints": [
  {"addresses": ["10.1.0.1"], "nodeName": "n1", "conditions": {"ready": false, "serving": true, "terminating": true}},
  {"addresses": ["10.1.0.2"], "nodeName": "n1", "conditions": {"ready": true}},
  {"addresses": ["10.2.0.1"], "nodeName": "n2", "conditions": {"ready": false}}]`

var lists = map[string]string{
	"services": `{"metadata": {"namespace": "shop", "name": "web"},
	  "spec": {"ports": [{"name": "dns"}, {"name": "http"}]}},
	 {"metadata": {"namespace": "other", "name": "web"}, "spec": {"ports": [{"name": "http", "nodePort": 30080}]}}`,
	"poddisruptionbudgets": `{"metadata": {"namespace": "shop", "name": "web"}, "status": {"expectedPods": 2}}`,
	"endpointslices": `
	 {"metadata": {"namespace": "shop", "labels": {"kubernetes.io/service-name": "web"}}, ` + pods + `},
	 {"metadata": {"namespace": "other", "labels": {"kubernetes.io/service-name": "web"}}, ` + pods + `}`,
	"nodes": `{"metadata": {"name": "n1"}, "status": {"addresses": [{"type": "Hostname", "address": "n1"},
	  {"type": "InternalIP", "address": "192.168.0.1"}]}},
	 {"metadata": {"name": "n2"}, "status": {"addresses": [{"type": "InternalIP", "address": "192.168.0.2"}]}}`,
}

func TestRead(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer right" {
			fmt.Fprintf(w, `{"items": [%s]}`, lists[path.Base(r.URL.Path)])
		} else {
			fmt.Fprint(w, `{"kind": "Status"}`)
		}
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "login")
	s, _ := New(feed.Access{Login: file})
	for _, token := range []string{"wrong", "right"} {
		if apps, err := s.Read(t.Context()); err == nil {
			t.Fatalf("without a valid login, the cluster seems to have these apps: %v", apps)
		}
		access := feed.Access{URLs: []string{server.URL}, Authorization: "Bearer " + token}
		text, _ := json.Marshal(feed.KubernetesLogin{Access: access, Namespace: "shop"})
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const want = "[{web map[] 2 [{dns 0 false} {http 0 false}] " +
		"[{1 10.1.0.1:81 false  0 } {1 10.1.0.2:81 true  0 } {1 10.2.0.1:81 false  0 }]} " +
		"{other/web map[] 0 [{http 0 false}] " +
		"[{0 192.168.0.1:30080 true  0 192.168.0.1:30080} {0 192.168.0.2:30080 false  0 192.168.0.2:30080}]}]"
	apps, err := s.Read(t.Context())
	var got []string
	for _, a := range apps {
		got = append(got, fmt.Sprintf("{%s %v %d %v %v}", a.Name, a.Labels, a.Wanted, a.Ports, a.Endpoints))
	}
	if err != nil || fmt.Sprint(got) != want {
		t.Errorf("got %v, %v\nwant %s", got, err, want)
	}
}

func TestRoutesBypassTheNodePort(t *testing.T) {
	var slice object
	if err := json.Unmarshal([]byte("{"+pods+"}"), &slice); err != nil {
		t.Fatal(err)
	}
	s := source{addresses: map[string]string{"n1": "192.168.0.1"}}
	got := s.endpoints(0, port{Name: "http", NodePort: 30080}, []object{slice}, true)
	want := feed.Endpoint{Address: "10.1.0.2:81", Ready: true, Published: "192.168.0.1:30080"}
	if len(got) != 3 || got[1] != want {
		t.Errorf("got %+v", got)
	}
}
