// Package ingest receives frames from cameras ([InspectionService]) and from other nodes ([PeerService]). It looks up
// each frame's recipe and passes the frame on for inspection. Judging, deadlines and recording are handled by other
// packages.
// Two limits provide backpressure: the total size of the images in flight, and the number of unanswered frames per
// stream. The code calls the second limit a stream's credits. A camera may also send each frame in a unary call, over
// gRPC or HTTP, to which only the first limit applies.
package ingest
