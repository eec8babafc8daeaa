// Package hermes implements the horizontal channel of IPC-HERMES-9852, by which neighbouring machines of an SMT line
// hand over boards: its messages, its handshake, and the rules that put a verdict into BoardAvailable.
//
// It has no socket, clock or goroutine, and knows no node. Package bridge adds those. "Upstream" is always the machine
// that a board comes from, which listens; "downstream" is the one that it goes to, which connects.
package hermes
