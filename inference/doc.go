// Package inference turns a camera frame into a verdict on the local node. Its main type is [Engine], which decodes the
// frame, aligns it with its template (an image of a good part), runs the recipe's model or tools, and applies the
// recipe's rules to the detections. Call [Engine.Prepare] to load a recipe, and then [Engine.Inspect] for each frame.
//
// This package knows frames, tiles and regions. It hands their samples to package device, which places models on the
// CPU and on accelerators. Package batch groups the samples into batches, and a backend.Runtime executes the network.
// Clustering, cameras and the storage of results are handled by other packages.
package inference
