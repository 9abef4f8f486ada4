// Package histories tests the fiftieth change of a cluster. A seed gives a history of steps: what
// an operator does over months, with failures, crashes and rollbacks among it. After each step, a
// model that knows nothing of the planner says what must be true. The same histories run in
// memory and on lab hosts.
//
// The package has only tests. Start reading at the tables: changes and actions in steps_test.go,
// then invariants in model_test.go, and promises in promises_test.go.
package histories
