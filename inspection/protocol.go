package inspection

// Protocol is the version of the inter-node protocol: gossip, calls and the shared database. Nodes with the same value
// interoperate, whatever their release. Increment it for any incompatible change.
const Protocol = 1
