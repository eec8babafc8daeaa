package inspection

// Protocol is the version of the inter-node protocol: gossip and calls. Nodes with the same value interoperate,
// whatever their release. Increment it for any incompatible change, with a migration that raises server.oldest_version.
const Protocol = 1
