// Package ingest receives frames: from cameras (InspectionService) and from other nodes (PeerService). It enforces
// credits and the limit on image bytes in flight, resolves each frame's recipe once, and passes the job on. It does not
// judge, enforce deadlines or record.
package ingest
