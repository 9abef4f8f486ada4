// Package acceptance tests clusterform on real hosts. Its suites run the built binary as a user does,
// on hosts of steps/lab, and need the build tag acceptance. They are in folders by subject, and
// suites.txt says what each covers. The folder harness has what they share, and standin has the
// stand-in core that replaces unavailable packages.
//
// Nothing outside this folder may know that the stand-in core exists. Start reading at harness/suite.
package acceptance
