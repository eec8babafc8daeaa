// Package stats defines a line's statistics: what a part and a result count as, shifts, and the control chart. It does
// no I/O. Package store keeps the sums, and docs/reference/statistics.md describes the JSON form of the types.
package stats
