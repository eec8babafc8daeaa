// Package camera is the camera's side of the stream: sources that yield images in order, and a client that brings
// every one of them to a node and keeps it until the node has it on disk.
//
// A Source yields images. Labelled, Paced and Loop wrap a source to fill in missing metadata, to set its rate, and to
// repeat it. A Live source follows a camera and never waits for a node. Assay's own sources (folders, video, GenICam,
// RTSP) are in internal/capture; this package does not import them.
//
// A source says what it knows of an image. It gives no frame a key: whoever sends numbers the frames, and an image
// that is offered twice (a folder that is streamed again, a watched file that was not settled before a restart) is two
// frames.
//
// The package must not know models, stores, or how a node judges: it knows images, the wire, and what an answer
// promises.
package camera
