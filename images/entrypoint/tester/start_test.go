//go:build linux

package main

import (
	"fmt"
	"testing"
	"testing/fstest"
)

func TestLookUp(t *testing.T) {
	root := fstest.MapFS{
		"etc/passwd": {Data: []byte("broken\napp:x:1000:1001::/data:/sbin/nologin\n")},
		"etc/group":  {Data: []byte("app:x:1001:\naudio:x:29:other,app\n")},
	}
	for user, want := range map[string]string{
		"app":       "1000 1001 [29] /data",
		"1000":      "1000 1001 [29] /data",
		"app:audio": "1000 29 [] /data",
		"4711":      "4711 0 [] /",
		"4711:5":    "4711 5 [] /",
		"nobody":    `the image has no user "nobody" in /etc/passwd`,
		"app:video": `the image has no group "video" in /etc/group`,
	} {
		who, err := lookUp(root, user)
		got := fmt.Sprint(who.Uid, who.Gid, who.Groups, " ", who.home)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s is %s, want %s", user, got, want)
		}
	}
}
