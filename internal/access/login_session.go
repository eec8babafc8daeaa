package access

import "time"

// LoginSession is a user's session as stored in the database.
type LoginSession struct {
	Digest  string // SHA-256 of the token, hexadecimal
	Account string // the account's name
	// AccountAt is the account's modification time at login. It shows whether the account has changed since.
	AccountAt time.Time
	Idle      time.Duration // Idle is the time since the session was last used, as reported by any node.
}
