// Package inference judges frames on this node. Engine decodes a frame, aligns it with its template, runs the recipe's
// model with dynamic batching, and applies the recipe's rules to the detections.
//
// It does not know about other nodes, cameras or the record. A Runtime, such as inference/ort, executes the network.
package inference
