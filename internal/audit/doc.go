// Package audit is a node's side of the audit log: it records changes that have no transaction, counts denials, keeps
// entries on disk while the database is away, and verifies and exports the hash chain. It knows no SQL, and no
// transport.
package audit
