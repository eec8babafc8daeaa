// Package video has the sources for video files (Open) and for USB cameras (OpenUVC). The program assay-video does
// their decoding and capturing; each source starts its own and restarts it. This package needs no cgo.
//
// It must not know models, stores, nodes or how a frame is judged.
package video
