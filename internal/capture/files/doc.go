// Package files provides the camera sources that read image files. Folder reads a fixed set of files, with their
// metadata from an optional frames.csv. Watch polls a folder into which another program writes.
//
// The package does not know nodes or the wire protocol: camera.Stream sends what it yields.
package files
