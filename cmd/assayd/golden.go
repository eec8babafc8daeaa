package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/internal/teach/train"
)

// goldenFlags contains the flags of "assayd golden".
type goldenFlags struct {
	images, references []string
	rendered           int
	reportAt           float64
	write              bool
}

// goldenCommand returns the command "assayd golden". The command records a model's output on sample images, so that
// nodes can check that they get the same output. The function `load` reads the configuration.
func goldenCommand(load func() (config.Config, error)) *cobra.Command {
	var g goldenFlags
	cmd := &cobra.Command{
		Use:   "golden folder",
		Short: "Record a model version's output on sample images as its golden set",
		Long: "Run a model version on sample images, and record the output as its golden set. A node uses the\n" +
			"golden set to check that the model gives the same output on its own hardware.\n\n" +
			"The folder's path must end in NAME/VERSION. No node is needed. The command prints the golden\n" +
			"section of the manifest. With --write, it updates model.yaml instead, and copies the images into\n" +
			"golden/.\n\n" +
			"Do not change a version that a node already has: give it a new number. Check the recorded output,\n" +
			"because it includes the model's mistakes. Include a good part and a defective one.",
		Example: "  assayd golden my-models/scratch-net/2 --image a.png --image b.png --write\n" +
			"  assayd golden my-models/pair-net/1 --image a.png --reference a-template.png",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return fmt.Errorf("%w: %d arguments given, want one folder", usage.Err, len(args))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := load()
			if err != nil {
				return err
			}
			return g.run(cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr(), cfg, args[0])
		},
	}
	f := cmd.Flags()
	f.StringArrayVar(&g.images, "image", nil, "a PNG or JPEG; may be repeated")
	f.StringArrayVar(&g.references, "reference", nil,
		"template for the corresponding --image, if the model needs one; may be repeated")
	f.IntVar(&g.rendered, "rendered", 0,
		"use this many rendered boards with defects, and a good one, instead of image files")
	f.Float64Var(&g.reportAt, "report-at", 0.3, "minimum score of an expected candidate")
	f.BoolVar(&g.write, "write", false, "update model.yaml, and copy the images into golden/")
	return cmd
}

func (g goldenFlags) run(ctx context.Context, out, warnings io.Writer, cfg config.Config, dir string) error {
	images, err := g.readImages()
	if err != nil {
		return err
	}
	set, err := train.RecordGolden(ctx, node.TeachConfig(cfg), dir, g.reportAt, images, slog.New(slog.DiscardHandler))
	if err != nil {
		return fmt.Errorf("record the golden set: %w", err)
	}
	if set.LacksGoodPart {
		fmt.Fprintln(warnings, "warning: the model finds a defect in each image, so a device that fails only on "+
			"good parts would pass this set: add an image of a good part")
	}
	if !g.write {
		_, err = fmt.Fprint(out, set.Section)
		return err
	}
	if err := set.Write(dir); err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "%s: %d images are in %s now\n", dir, len(images), filepath.Join(dir, "model.yaml"))
	return err
}

// readImages reads or renders the images that the flags specify.
func (g goldenFlags) readImages() ([]train.GoldenImage, error) {
	switch {
	case g.rendered > 0 && len(g.images)+len(g.references) > 0:
		return nil, fmt.Errorf("%w: --rendered replaces --image and --reference: leave one out", usage.Err)
	case g.rendered > 0:
		return renderedBoards(g.rendered)
	case len(g.images) == 0:
		return nil, fmt.Errorf("%w: no image: give --image FILE, once for each", usage.Err)
	case len(g.references) != 0 && len(g.references) != len(g.images):
		return nil, fmt.Errorf("%w: %d --reference for %d --image: give one for each, or none",
			usage.Err, len(g.references), len(g.images))
	}
	var out []train.GoldenImage
	for i, file := range g.images {
		p := train.GoldenImage{Name: imageName(file)}
		sameName := func(o train.GoldenImage) bool { return o.Name == p.Name }
		if slices.ContainsFunc(out, sameName) {
			return nil, fmt.Errorf("%w: two images are called %s: rename one", usage.Err, p.Name)
		}
		var err error
		if p.Image, err = readImage(file); err != nil {
			return nil, err
		}
		if len(g.references) > 0 {
			if p.Reference, err = readImage(g.references[i]); err != nil {
				return nil, err
			}
		}
		out = append(out, p)
	}
	return out, nil
}

func readImage(file string) ([]byte, error) {
	data, err := os.ReadFile(file)
	if err == nil && !bytes.HasPrefix(data, []byte("\x89PNG")) && !bytes.HasPrefix(data, []byte("\xff\xd8")) {
		err = fmt.Errorf("%s is neither PNG nor JPEG: convert it", file)
	}
	if err != nil {
		return nil, fmt.Errorf("read the image: %w", err)
	}
	return data, nil
}

// imageName returns a file's name without its directory and extension. Characters other than ASCII letters, digits and
// underscores become dashes, so that the name is valid inside a model's folder.
func imageName(file string) string {
	base := strings.TrimSuffix(filepath.Base(file), filepath.Ext(file))
	return strings.TrimLeft(strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '_' || r == '-' {
			return r
		}
		return '-'
	}, base), "-")
}

// renderedBoards generates sample images of n defective circuit boards, followed by one good board. The order matters,
// because nodes use the first sample image to measure a model's speed.
func renderedBoards(n int) ([]train.GoldenImage, error) {
	cfg := synthetic.DefaultSeries(synthetic.SetDemo)
	cfg.GoodPercent = 0
	var out []train.GoldenImage
	for i := range n + 1 {
		p := train.GoldenImage{Name: fmt.Sprintf("board-%d", i+1)}
		if i == n {
			p.Name = "good"
			cfg.Schedule = []synthetic.Flaws{{}}
		}
		series, err := synthetic.NewSeries(cfg)
		if err != nil {
			return nil, err
		}
		board, err := series.Board(i)
		if err != nil {
			return nil, err
		}
		if p.Image, err = synthetic.PNG(board.Test); err != nil {
			return nil, err
		}
		if p.Reference, err = synthetic.PNG(board.Template); err != nil {
			return nil, err
		}
		out = append(out, p)
	}
	return out, nil
}
