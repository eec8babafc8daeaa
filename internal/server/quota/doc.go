// Package quota limits the calls, bytes, reads and writes of each credential, so that one client cannot starve the
// others. It does not know which call belongs to which credential.
package quota
