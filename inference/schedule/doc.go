// Package schedule is a deadline-aware batching queue. It shares executors between priority classes by stride
// scheduling, orders each class earliest deadline first (EDF), sizes batches from measured latency curves, and drops
// samples that can no longer meet their deadline. Bulk work without a deadline is paced so that lines stay in time.
//
// It is pure and synchronous: it starts no goroutine, reads no clock and takes no lock. The owner of a Queue passes in
// the time and serializes the calls.
package schedule
