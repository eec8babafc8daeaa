// Package plan profiles a model and chooses how to run it on this machine. Within a time budget it measures latency by
// graph variant, threads per run, concurrent runs and batch size. It caches the resulting plan on disk, and monitors
// production runs for drift from it.
//
// It knows nothing of sessions, queues or frames: the caller supplies a Runner. The caller also checks accuracy, and
// the plan only records the rejected variants.
package plan
