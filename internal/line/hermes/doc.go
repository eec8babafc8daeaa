// Package hermes implements the horizontal channel of IPC-HERMES-9852, by which neighbouring machines of an SMT line
// hand over boards: its messages, its handshake, and the rules that put a verdict into BoardAvailable.
//
// The package does no I/O and has no clock or goroutine. Package bridge adds those, and the connection to a node.
// "Upstream" is the machine that a board comes from, which listens. "Downstream" is the machine that it goes to, which
// connects.
//
// A Lane runs in one of two modes. A hop is a proxy without a conveyor: the board waits in the upstream machine. A
// machine has a conveyor place of its own.
package hermes
