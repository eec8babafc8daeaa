// Package formats turns the image files that vision PCs write into images that a node takes: JPEG and plain PNG as they
// are, all others as raw pixels. The format is detected from the content, not the name.
//
// It must not know folders, streams or nodes.
package formats
