// Package stream implements the command "assay stream", which acts as a camera.
package stream
