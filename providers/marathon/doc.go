// Package marathon turns the marathon block into resources of hosts. The parts that Marathon
// shares with Metronome are in providers/kit/framework; this package has its flags, its versions,
// the role of its apps and the login to its API.
//
// Begin with expand.go. It imports neither the daemons of providers/mesos nor anything of SSH
// or HCL.
package marathon
