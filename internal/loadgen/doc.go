// Package loadgen is a load generator for a node. In an open loop it sends frames on a fixed schedule, and counts each
// latency from the scheduled time, which avoids coordinated omission. In a closed loop it keeps every credit in use.
//
// It does not interpret the results, retry frames or load images. For a camera that loses nothing, use camera.Stream.
package loadgen
