//go:build linux

// Command full is the entrypoint of images that wait for addresses or have Go templates; see package start.
package main

import (
	"net"
	"strconv"
	"time"

	"github.com/clusterform/clusterform/images/entrypoint/gotemplate"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/images/entrypoint/start"
)

func main() { start.Main(start.Parts{Dial: dial, FillGo: gotemplate.Fill}) }

func dial(a rules.Address, deadline time.Time) (start.Conn, error) {
	return (&net.Dialer{Deadline: deadline}).Dial("tcp", net.JoinHostPort(a.Host, strconv.Itoa(a.Port)))
}
