// Package trace has the rules of traceability: how frames form runs, which run of a part counts, how long a finding
// stands, what a repair clears, and what the checks with master parts say about a station.
//
// Like package inspection, it does no I/O and reads no clock. It describes a part's history, and does not decide
// whether the part may pass. That is up to the node's interlock.
package trace
