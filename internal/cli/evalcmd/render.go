package evalcmd

import (
	"encoding/json"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/internal/teach/eval"
)

// renderBudget is the latency budget in the generated recipes. It is long enough for any machine.
const renderBudget = time.Minute

// RenderCommand returns "assay render".
func RenderCommand(a *cli.App) *cobra.Command {
	var boards, products, good int
	var task, set, size string
	var png, covers, washers, labels, belt bool
	cmd := &cobra.Command{
		Use:   "render folder",
		Short: "Generate a labelled set of synthetic boards and a recipe for it",
		Long: "Generate a labelled set of synthetic boards for 'assay eval', and a recipe for the built-in model.\n" +
			"The layout depends on the task:\n\n" +
			"  detect    FOLDER/images/coco.json and the images, of four products\n" +
			"  classify  FOLDER/images/CLASS/: boards with one defect, of one product\n" +
			"  anomaly   FOLDER/images/test/KIND/: good boards and boards with one defect, of one product,\n" +
			"            with the defects' boxes as masks\n\n" +
			"The recipe is FOLDER/recipes/rendered-TASK.yaml. The training, test and demo sets are disjoint.\n" +
			"The same flags give the same pixels everywhere.\n\n" + cli.ExitStatusHelp,
		Example: "  assay render my-set --boards 100 && assayd --set recipes.dir=my-set/recipes &\n" +
			"  assay eval --recipe rendered-detect --report-at 0.05 my-set/images/coco.json",
		Args: cli.Args(1, 1, "the folder to write"),
		RunE: func(_ *cobra.Command, args []string) error {
			r := renderer{dir: args[0], task: eval.Task(task), png: png}
			kind, ok := map[string]synthetic.Set{
				"demo":     synthetic.SetDemo,
				"test":     synthetic.SetTest,
				"training": synthetic.SetTraining,
			}[set]
			r.series = synthetic.DefaultSeries(kind)
			r.series.Products = products
			r.series.GoodPercent = good
			if _, err := fmt.Sscanf(size, "%dx%d", &r.series.Spec.Width, &r.series.Spec.Height); err != nil {
				return fmt.Errorf("%w: --size %q: give width and height in pixels, such as 640x640", usage.Err, size)
			}
			switch {
			case !ok:
				return fmt.Errorf("%w: --set %q: give demo, test or training", usage.Err, set)
			case boards < 1:
				return fmt.Errorf("%w: --boards %d: give at least 1", usage.Err, boards)
			case r.task != eval.Detect && r.task != eval.Classify && r.task != eval.Anomaly:
				return fmt.Errorf("%w: --task %q: give detect, classify or anomaly", usage.Err, task)
			}
			if entries, err := os.ReadDir(args[0]); err == nil && len(entries) > 0 {
				return fmt.Errorf("%s is not empty: remove it or name another folder", args[0])
			}
			switch {
			case covers:
				return renderCovers(a, args[0])
			case washers:
				return renderWashers(a, args[0])
			case labels:
				return renderLabels(a, args[0])
			case belt:
				return renderBelt(a, args[0])
			}
			if err := r.write(boards); err != nil {
				return err
			}
			fmt.Fprintf(a.Out, "%s: %d boards and the recipe %s\n", args[0], boards, r.recipeName())
			return nil
		},
	}
	f := cmd.Flags()
	f.IntVar(&boards, "boards", 100, "boards to render")
	f.StringVar(&set, "set", "test", "demo, test or training")
	f.IntVar(&products, "products", 4, "with --task detect: layouts, each with its template")
	f.IntVar(&good, "good", 25, "with --task detect or anomaly: percentage of boards without defects")
	f.StringVar(&size, "size", "640x640", "width and height of a board in pixels")
	f.BoolVar(&png, "png", false, "write PNG (default: JPEG of quality 95)")
	f.StringVar(&task, "task", string(eval.Detect), "detect, classify or anomaly")
	f.BoolVar(&covers, "covers", false, "write pump covers instead, to try teaching on the page")
	f.BoolVar(&washers, "washers", false, "write washers of known sizes instead, to try gauging")
	f.BoolVar(&labels, "labels", false, "write labels with a printed lot and date instead, to try the text tool")
	f.BoolVar(&belt, "belt", false, "write videos of biscuits on a belt instead, to try 'assay teach --belt'")
	for _, other := range []string{"boards", "set", "products", "good", "size", "png", "task"} {
		cmd.MarkFlagsMutuallyExclusive("covers", "washers", "labels", "belt", other)
	}
	return cmd
}

// renderer writes synthetic boards as a data set. The folder layout depends on the evaluation task.
type renderer struct {
	dir    string
	task   eval.Task
	series synthetic.SeriesConfig
	png    bool
	coco   cocoSet
}

// cocoSet contains the fields of a COCO file that "assay eval" reads.
type cocoSet struct {
	Images      []cocoImage      `json:"images"`
	Annotations []cocoAnnotation `json:"annotations"`
	Categories  []cocoCategory   `json:"categories"`
}

type cocoImage struct {
	ID        int    `json:"id"`
	File      string `json:"file_name"`
	Width     int    `json:"width"`
	Height    int    `json:"height"`
	Reference string `json:"reference"`
	View      string `json:"view"`
}

type cocoAnnotation struct {
	ID       int    `json:"id"`
	Image    int    `json:"image_id"`
	Category int    `json:"category_id"`
	Box      [4]int `json:"bbox"` // x, y, width, height
	Area     int    `json:"area"`
	Crowd    int    `json:"iscrowd"`
}

type cocoCategory struct {
	ID   int    `json:"id"`
	Name string `json:"name"`
}

func (r *renderer) recipeName() string { return "rendered-" + string(r.task) }

func (r *renderer) write(boards int) error {
	config := r.series
	if r.task != eval.Detect {
		config.Products = 1
		config.Spec.Defects = 1
	}
	if r.task == eval.Classify {
		config.GoodPercent = 0
	}
	series, err := synthetic.NewSeries(config)
	if err != nil {
		return fmt.Errorf("%w: %w", usage.Err, err)
	}
	if err := series.WriteRecipe(filepath.Join(r.dir, "recipes"), r.recipeName(), renderBudget); err != nil {
		return err
	}
	bar := cli.Progress(boards, "render")
	for i := range boards {
		board, err := series.Board(i)
		if err != nil {
			return err
		}
		if err := r.writeBoard(board); err != nil {
			return err
		}
		_ = bar.Add(1)
	}
	_ = bar.Finish()
	if r.task != eval.Detect {
		return nil
	}
	for i, c := range synthetic.Classes() {
		r.coco.Categories = append(r.coco.Categories, cocoCategory{i + 1, c})
	}
	text, err := json.Marshal(r.coco)
	if err != nil {
		return fmt.Errorf("write the set: %w", err)
	}
	return r.writeFile(text, "coco.json")
}

// writeBoard writes one board, and its mask or its annotations.
func (r *renderer) writeBoard(b synthetic.Board) error {
	name := b.Serial + ".jpg"
	kind := "good"
	encoded, err := b.JPEG(95)
	if r.png {
		name = b.Serial + ".png"
		encoded, err = synthetic.PNG(b.Test)
	}
	if err != nil {
		return fmt.Errorf("encode board %s: %w", b.Serial, err)
	}
	if len(b.Defects) > 0 {
		kind = b.Defects[0].Class
	}
	switch r.task {
	case eval.Classify:
		return r.writeFile(encoded, kind, name)
	case eval.Anomaly:
		if err := r.writeFile(encoded, "test", kind, name); err != nil || kind == "good" {
			return err
		}
		mask := image.NewGray(b.Test.Rect)
		for _, d := range b.Defects {
			draw.Draw(mask, d.Box, image.NewUniform(color.White), image.Point{}, draw.Src)
		}
		data, err := synthetic.PNG(mask)
		if err != nil {
			return fmt.Errorf("encode the mask of board %s: %w", b.Serial, err)
		}
		return r.writeFile(data, "ground_truth", kind, b.Serial+"_mask.png")
	case eval.Detect:
		r.annotate(b, name)
	}
	return r.writeFile(encoded, name)
}

// annotate adds a board's boxes to the COCO file.
func (r *renderer) annotate(b synthetic.Board, name string) {
	size := b.Test.Rect.Size()
	id := len(r.coco.Images) + 1
	r.coco.Images = append(r.coco.Images, cocoImage{id, name, size.X, size.Y, b.Reference, b.View})
	for _, d := range b.Defects {
		category := 0
		for i, c := range synthetic.Classes() {
			if c == d.Class {
				category = i + 1
			}
		}
		s := d.Box.Size()
		r.coco.Annotations = append(r.coco.Annotations, cocoAnnotation{
			ID:       len(r.coco.Annotations) + 1,
			Image:    id,
			Category: category,
			Box:      [4]int{d.Box.Min.X, d.Box.Min.Y, s.X, s.Y},
			Area:     s.X * s.Y,
		})
	}
}

// writeFile writes a file under the data set's images folder.
func (r *renderer) writeFile(data []byte, parts ...string) error {
	name := filepath.Join(append([]string{r.dir, "images"}, parts...)...)
	err := os.MkdirAll(filepath.Dir(name), 0o750)
	if err == nil {
		err = os.WriteFile(name, data, 0o600)
	}
	if err != nil {
		return fmt.Errorf("write the set: %w", err)
	}
	return nil
}
