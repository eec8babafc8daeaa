// Package benchmarks measures nodes as their cameras see them: throughput, goodput under deadlines, cluster scaling,
// and a comparison with other inference servers. README.md describes each benchmark with its guards and goals.
//
// A node is the real program in a process of its own. The client is internal/loadgen in this process, on the same
// cores. Nodes run on their default settings, except for addresses, directories and logging.
package benchmarks
