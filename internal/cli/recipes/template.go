package recipes

import (
	"bytes"
	"errors"
	"fmt"
	"image/png"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/gerber"
	"github.com/assay-vision/assay/internal/cli/usage"
)

// TemplateCommand returns "assay template".
func TemplateCommand(a *cli.App) *cobra.Command {
	var o gerber.Options
	var out, size string
	cmd := &cobra.Command{
		Use:   "template layer.gbr",
		Short: "Render a Gerber layer as the template of a circuit board",
		Long: "Render a Gerber layer as the template that pcb-pair compares frames with. " +
			"The image covers the board's outline.\n" +
			"Copper is black on white. It needs gerbv, and no node. An existing file is never replaced.\n\n" +
			"Exit status: 0 the template is written, 1 an error, 2 wrong usage.",
		Example: "  assay template board-F_Cu.gbr --outline board-Edge_Cuts.gbr --scale 48",
		Args:    cli.Args(1, 1, "the Gerber file of a copper layer"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.Outline == "" || o.Scale <= 0 {
				return fmt.Errorf("%w: --outline or --scale is missing: give the board's edge layer, and pixels per mm",
					usage.Err)
			}
			if _, err := fmt.Sscanf(size, "%dx%d", &o.Size.X, &o.Size.Y); size != "" && err != nil {
				return fmt.Errorf("%w: --size %q: give width and height in pixels, such as 2448x2048", usage.Err, size)
			}
			if o.Layer = args[0]; out == "" {
				out = strings.TrimSuffix(filepath.Base(o.Layer), ".gbr") + ".png"
			}
			if _, err := os.Lstat(out); err == nil {
				return fmt.Errorf("%s exists: remove it, or name another file with --out", out)
			}
			template, warnings, err := gerber.Render(cmd.Context(), o)
			if err != nil {
				return err
			}
			if warnings != "" {
				cmd.PrintErrf("gerbv has warnings, so check the image:\n%s\n", warnings)
			}
			var data bytes.Buffer
			if err := errors.Join(png.Encode(&data, template), os.MkdirAll(filepath.Dir(out), 0o750)); err != nil {
				return err
			}
			if err := os.WriteFile(out, data.Bytes(), 0o644); err != nil { //nolint:gosec // the node's user reads it
				return err
			}
			fmt.Fprintf(a.Out, "%s: %dx%d px at %g px/mm\n", out, template.Rect.Dx(), template.Rect.Dy(), o.Scale)
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.Outline, "outline", "", "Gerber file of the board's edge (required)")
	f.Float64Var(&o.Scale, "scale", 0, "pixels per mm in the camera's images (required)")
	f.StringVar(&size, "size", "",
		"width and height of the camera's images, with the board in the centre (default: the outline's)")
	f.BoolVar(&o.Mirror, "mirror", false, "swap left and right, for a bottom layer")
	f.StringVar(&out, "out", "", "PNG file to write (default: the layer's name)")
	return cmd
}
