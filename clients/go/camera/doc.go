// Package camera is the camera's side of the stream: sources that yield images in order, and a client that brings
// every one of them to a node and keeps it until the node has it on disk.
//
// A Source is a folder of images (Folder, with a frames.csv where more is known of each), a folder into which another
// program writes (Watch), a video (camera/video) or drawn boards (camera/synthetic). Labelled, Paced and Loop wrap
// a source to fill in what it does not know, to keep time, and to repeat it. JPEG and PNG pass through unchanged.
//
// A Live source never waits for a node: internal/capture/genicam (GigE Vision, USB3 Vision), internal/capture/strips
// (line scan), internal/capture/rtsp (IP cameras) and the USB cameras of internal/capture/video. internal/capture/agent
// runs all sources of one computer.
//
// A source says what it knows of an image. It gives no frame a key: whoever sends numbers the frames, and an image
// that is offered twice (a folder that is streamed again, a watched file that was not settled before a restart) is two
// frames.
//
// The package must not know models, stores, or how a node judges: it knows images, the wire, and what an answer
// promises.
package camera
