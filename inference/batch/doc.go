// Package batch queues samples for a device, forms batches from them, and runs those batches. A [Batcher] is the queue
// that callers see. It has one of two executors: the workers of a [CPU], or the lanes of an [Accelerator].
//
// # Order
//
// Callers may rely on these rules, and on no others.
//
//  1. For one task, Fill, Read and Release happen in this order and never at the same time. Fill and Read may be left
//     out, but Release is called exactly once. The reply follows Release, unless the caller's context ends first.
//  2. Batches start in the order in which the scheduler chose them. A batch is chosen only when a worker or a lane is
//     free to start it, so nothing waits behind the queue, where an urgent sample could not overtake it.
//  3. Batches may end in any order. That includes two batches of one model, and the batches with the tiles of one frame.
//  4. On a CPU, the samples of one batch are read in the order of their slots. On an accelerator, they are read at
//     the same time, and possibly while the lane runs its next batch. That batch uses other memory.
//  5. A sample that is refused, dropped or cancelled may overtake any other sample.
//  6. One lane does one thing at a time, on its own thread and in the order of the calls. Its session is closed after
//     its last sample has been read.
package batch
