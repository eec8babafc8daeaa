package evalcmd

import (
	"fmt"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/synthetic/biscuits"
)

// renderBelt writes the videos and the label file with which a person can try a belt.
func renderBelt(a *cli.App, dir string) error {
	if _, err := biscuits.Write(dir); err != nil {
		return err
	}
	fmt.Fprintf(a.Out, "%s: %s shows good biscuits, %s marks two of its frames, and %s also shows burnt biscuits\n",
		dir, biscuits.GoodVideo, biscuits.Labels, biscuits.MixedVideo)
	return nil
}
