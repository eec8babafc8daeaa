// Command assay is the command line of Assay: it streams frames into a node and shows the results.
package main

import (
	"os"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/completion"
)

// version is set by the linker.
var version = "dev"

func main() {
	os.Exit(cli.Execute(newRoot(completion.DefaultTimeout)))
}
