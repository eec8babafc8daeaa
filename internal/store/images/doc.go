// Package images stores the images of frames as files in the data directory. It writes them in the background, deletes
// them when they expire or space runs short, and can upload the images of parts that did not pass to a bucket.
//
// An image is pending until its file is written, and is then kept. It is evicted if it was discarded on purpose, and
// lost if its file is missing or damaged. These states are stored with the results, which the package accesses through
// an [Index] and never through SQL.
package images
