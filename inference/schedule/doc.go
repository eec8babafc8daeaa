// Package schedule implements a deadline-aware batching queue. A sample is one model input, such as a frame or a tile,
// and an executor is a worker that runs one batch of samples at a time.
//
// A [Queue] shares the executors between priorities by stride scheduling, and orders each priority earliest deadline
// first (EDF). Production lines that cannot all be in time get equal shares of the executors. [Shares] keeps their
// accounts, an arbiter decides from those which lines may run next, and the queue forms a batch for these lines.
// The queue chooses batch sizes from measured latency curves, and drops samples that can no longer meet their
// deadline. Bulk work without a deadline is throttled so that it does not delay production frames; see [Yields].
//
// The package starts no goroutines, reads no clock and takes no locks. The owner of a Queue passes in the time and
// serialises the calls.
package schedule
