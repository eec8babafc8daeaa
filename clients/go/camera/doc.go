// Package camera is the Go client for cameras. It provides image sources, and a Stream that sends each image to a node
// and buffers it until the node has recorded it.
//
// A Source yields images. Labelled, Paced and Loop wrap a source to fill in missing metadata, to set its rate, and to
// repeat it. A Live source follows a camera and never waits for a node. Assay's own sources (folders, video, GenICam,
// RTSP) are in internal/capture; this package does not import them.
//
// A source supplies an image's metadata but no frame key: the Stream numbers the frames. An image that is offered twice
// therefore becomes two frames, for example when a folder is streamed again.
//
// The package knows images, the wire protocol and the guarantees of an answer. It must not know models, stores, or how
// a node judges.
package camera
