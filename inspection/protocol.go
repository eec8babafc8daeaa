package inspection

// Protocol is the version of what nodes exchange: by gossip, by calls and through the shared database. Programs of any
// version work together while it is the same. Raise it when an older program would misunderstand a newer one.
const Protocol = 1
