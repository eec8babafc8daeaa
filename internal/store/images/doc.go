// Package images stores the bytes of frames as files in the data directory, deletes them by age and for space, and
// uploads evidence to a bucket.
//
// It knows no SQL. The state of each image is in its result's row, which it reaches through an Index.
package images
