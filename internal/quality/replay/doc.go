// Package replay shows how a proposed change to a recipe or model (a draft) would affect verdicts. A replay inspects
// stored images with the draft, and compares the verdicts with those of the active recipe. All nodes share the work
// (ADR 0177).
// A replay is stored as one database row, plus one row for each image. It runs in these steps:
//   - A caller starts the replay (service.go), and one node lists its images (source.go).
//   - Every node leases a few images at a time (runner.go), and inspects them at low priority (judge.go).
//   - One node writes the report (report.go).
//
// A live replay uses incoming frames instead of stored images. Each node copies its frames (shadow_tap.go), inspects
// them and appends their rows (shadow.go).
// Replays never record inspection results, and acting on a report is left to other packages.
package replay
