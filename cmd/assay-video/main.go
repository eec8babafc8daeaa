// Command assay-video decodes video and captures from USB cameras for assay, which starts and restarts it.
//
// It holds all C code of the camera side. So assay needs no cgo, and a decoder that crashes affects one camera only.
// Package child defines the protocol.
package main

import (
	"fmt"
	"os"

	"github.com/assay-vision/assay/internal/capture/video/child"
)

var version = "unversioned" // set by scripts/build.sh

func main() {
	if len(os.Args) == 2 && os.Args[1] == "--version" {
		fmt.Println("assay-video version", version)
		return
	}
	if len(os.Args) != 2 || os.Args[1] != child.Protocol {
		fmt.Fprintf(os.Stderr, "assay-video %s is started by assay of the same version: install both side by side, "+
			"and see `assay stream --help`\n", version)
		os.Exit(2)
	}
	os.Exit(serve())
}
