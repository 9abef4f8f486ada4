// Package acceptance tests clusterform on real hosts. It has the lab that makes such hosts
// (lab), the stand-in core that replaces unavailable packages (standin), the quickstart, and
// the suites, which run the built binary as a user does (build tag acceptance). suites.txt
// puts each suite into a shard.
//
// Nothing outside this folder may know that the stand-in core exists. Start
// reading at suite_test.go.
package acceptance
