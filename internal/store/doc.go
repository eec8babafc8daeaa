// Package store persists results with their judgements, announcements and dispositions, as well as parts and recipe
// revisions, in SQLite or PostgreSQL. A result is one row per frame key. Later evidence is appended,
// and the effective verdict is recomputed in the same transaction. Commit returns only when the data is durable. See
// DESIGN.md.
//
// The package does not judge frames, answer cameras or know its callers. Its API uses the types of package inspection.
// A feature with tables of its own builds on DB.
package store
