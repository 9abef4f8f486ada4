//go:build linux

// Command program is the entrypoint of most images; see package start. The tests of package entrypoint limit its size.
package main

import "github.com/clusterform/clusterform/images/entrypoint/start"

func main() { start.Main(start.Parts{Dial: start.DialLoopback}) }
