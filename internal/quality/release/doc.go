// Package release is the gate that every change of what judges a recipe must pass (ADR 0074). It compares the reports
// of replays with the recipe's release rule, and with its confirmed defects.
//
// It knows a change only by its content, and commits nothing: package catalog does.
package release
