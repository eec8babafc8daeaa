// Package audit is a node's side of the audit log. It records changes that have no transaction, counts denials, spools
// entries while the database is away, keeps a copy outside the database, and verifies and exports the hash chain. It
// knows no SQL, and does not decide who may read.
package audit
