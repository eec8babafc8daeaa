// Package cluster knows which other nodes are alive, how busy they are and which recipes they can judge.
//
//   - Membership follows them by gossip, and verifies each by a TLS handshake. A Member carries its Load and its Ready
//     set. Take Changed before Members, or a change may be missed.
//   - Transport opens an authenticated connection to a member.
//   - Peers fetches what the shared database does not hold: images, and the recipes and models of other nodes.
//   - Compare lists where nodes differ in recipes or models.
//
// Package cluster/routing decides which member gets a frame. Neither package judges or records.
package cluster
