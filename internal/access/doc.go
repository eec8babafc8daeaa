// Package access authenticates and authorises callers. It manages principals with their roles and lines, API keys, user
// accounts and sessions. It does not know the network or the API: the server states which right each call needs.
package access
