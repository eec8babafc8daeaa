package inspection

// Protocol is the version of the inter-node protocol, which covers gossip and calls. Nodes work together only if
// they have the same value. Increment it with each minor version of Assay, and add a migration, so that nodes of two
// minor versions share neither frames nor a database.
const Protocol = 4
