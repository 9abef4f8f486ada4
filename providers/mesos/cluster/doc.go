// Package cluster decodes and validates a mesos block: which daemons run on which hosts, with which
// flags and files.
//
// It uses only the declaration. Its callers read the hosts, so it must not import package plan; it
// only returns queries, such as Metrics, for them to ask.
//
// Start reading at New. The flags that attributes and nested blocks need are collected (settling)
// and combined at the end (fold), so that their order doesn't matter.
package cluster
