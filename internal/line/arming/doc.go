// Package arming matches a station's frames to the requests of its line controller, such as a PLC. A request arms the
// station, and the next image of each view belongs to it. A fault is anything that could shift images by one part: it
// is recorded as a gap in each part that may be affected. See ADR 0048.
//
// In a cluster one node at a time holds a station, and only that node takes requests. See ADR 0063.
//
// The package knows no wire protocol. It reports a part as OK only if the interlock lets it pass.
package arming
