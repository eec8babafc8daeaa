// Package replay judges kept images with a draft, on all nodes, and compares the verdicts with those of the active
// revision (ADR 0073).
//
// A replay is a row, with one row for each image. service.go starts and reads replays. Every node runs runner.go, which
// claims a few images at a time, and judge.go, which judges them in the bulk class. One node at a time lists the images
// (source.go) and, at the end, writes the report (report.go). A live replay has no list: each node copies
// its own frames (shadow_tap.go), judges them, and appends their rows (shadow.go).
//
// It records no result, and does not know what a report is needed for.
package replay
