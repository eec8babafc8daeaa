// Package routing balances load in a cluster by forwarding each frame to the node that is expected to finish it first.
//
// For each frame, Router compares this node with two peers (the "power of two choices"), and with one peer that is
// clearly faster (choice.go). It draws them at random from the peers that are fast enough for the frame's budget, in
// proportion to their throughput (ranking.go).
//
// Each reply of a peer includes a forecast of how soon the peer could finish another frame. A probe is a request without
// an image, which asks only for that forecast. The router stores the latest forecast as a "quote", and adjusts it for
// frames in flight (peerstate.go). It adds the time on the network, from the link's measured rate and the bytes that are
// still on their way (link.go). A frame travels as a reduced image, which has only the pixels that its models see, if
// it is judged sooner that way (reduction.go).
//
// If the chosen node refuses the frame, fails or stops responding, this node inspects the frame itself, or tries one more
// peer if it is too slow (forward.go). Either way, the result is recorded by the node that the camera sent the frame to.
// The router also knows on which peers a line depends, so that those peers keep its recipe loaded (dependency.go).
//
// A forecast becomes invalid when a node's devices change, for example when a GPU fails. That node then gets no frames
// until it has sent a new forecast.
//
// The package only reads the member list of package cluster. It does not gossip, inspect frames or record results.
package routing
