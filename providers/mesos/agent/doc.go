// Package agent drains, restarts and reactivates Mesos agents, and says what each change costs
// their tasks.
//
// State decides what happens to the tasks: whether the agent recovers them after its restart
// (Classify), or they have to move first. Window takes the agent out of service, Back returns it,
// and Departure and Gone remove it from the cluster. MastersView is what the masters know about
// agents.
//
// The package must not know the blocks of mesos. Start reading at State.Recovery.
package agent
