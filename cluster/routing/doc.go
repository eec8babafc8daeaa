// Package routing forwards a frame to the node that will have judged it first.
//
// For each frame, Router compares the local engine with two members drawn at random. A member's finishing time comes
// from its latest quote, the backlog that this node has there, and the network latency (peerstate.go). If the member
// refuses, fails or falls silent, the local engine judges the frame (send.go). The node that received a frame always
// records it.
//
// The package only reads the member list of package cluster. It does not gossip, judge or record.
package routing
