package access

import "time"

// LoginSession is a user's login as the shared database holds it.
type LoginSession struct {
	Digest    string        // SHA-256 of the token, hexadecimal
	Account   string        // its name
	AccountAt time.Time     // identifies the version of the account whose password was checked
	Idle      time.Duration // since its last call at any node, as far as the nodes have reported it
}
