// Package testutil is the harness of the end-to-end and acceptance tests. It starts real nodes, in the test's process
// or as a child, runs the programs, plays a camera, and waits for events.
//
//	n := testutil.StartNode(t)
//	outcome := n.Judge(n.NewCamera("cam-1"), n.BadBoard(inspection.FormatPNG))
//	n.WaitImageKept(outcome.Answer.ID)
//
// It fakes no component. Tests cause failures from outside: through files, frames, signals and configuration. Nodes
// share no address and no directory, so tests may run in parallel.
//
// It imports the whole node. Helpers that unit tests need too are in its sub-packages.
package testutil
