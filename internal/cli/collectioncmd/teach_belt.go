package collectioncmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/teach/layout/annotation"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const beltHelp = `With --belt VIDEO, give a COCO or CVAT file in which every part has a box in two frames of the video.
The last number in each image's name is its frame, from 0. The command writes one window for each
part of the video. Delete those of bad parts, and repeat the command with --good and that folder.
See docs/how-to/belt.md.
`

// beltFlags contains the flags that apply only with --belt.
type beltFlags struct {
	video, windows string
	allGood        bool
	request        *assayv1.ProposeBeltRequest
}

func (b *beltFlags) register(f *pflag.FlagSet) {
	b.request = &assayv1.ProposeBeltRequest{}
	f.StringVar(&b.video, "belt", "", "teach from this video of a moving belt, so that each part gets one record")
	f.StringVar(&b.request.Direction, "direction", "",
		"with --belt: right, left, down or up (default: as the parts move in the video)")
	f.Float64Var(&b.request.MaxSpeed, "max-speed", 0,
		"with --belt: the highest speed in px per second (default: 1.5 times that of the video)")
	f.StringVar(&b.windows, "windows", "",
		"with --belt: only write the parts' windows into this new folder (default: NAME-windows, if no image is good)")
	f.BoolVar(&b.allGood, "all-good", false, "with --belt: you have looked at the video, and all its parts are good")
}

// checkBeltFlags refuses the flags that contradict --belt, or that need it.
func (t *teaching) checkBeltFlags(paths []string) error {
	b := &t.belt
	switch {
	case b.video == "" && (b.allGood || b.windows+b.request.GetDirection() != "" || b.request.GetMaxSpeed() != 0):
		return fmt.Errorf("%w: --direction, --max-speed, --windows and --all-good apply only to a video: add --belt",
			usage.Err)
	case b.video == "":
	case len(paths) != 1:
		return fmt.Errorf("%w: --belt needs the boxes of two frames: name one label file, and give folders of windows "+
			"with --good or --bad", usage.Err)
	case t.detect || t.classes || t.req.GetDraft() != "":
		return fmt.Errorf("%w: --belt does not go with --detect, --classes or --draft: teach the belt first, "+
			"and then its other checks", usage.Err)
	case b.windows != "" && (b.allGood || t.labels.AreGiven() || t.release):
		return fmt.Errorf(
			"%w: --windows only writes files: leave out --all-good, --good, --bad and --release",
			usage.Err,
		)
	}
	return nil
}

// runBelt teaches a product's belt, and then its checks if the flags name good windows.
func (t *teaching) runBelt(ctx context.Context, labelFile string) error {
	id, err := t.proposeBelt(ctx, labelFile)
	if err != nil {
		return err
	}
	hasImages := t.belt.allGood || t.labels.AreGiven()
	needsImages := !t.isActive && (t.recipe == nil || len(t.recipe.ModelTools()) > 0)
	if t.belt.windows != "" || needsImages && !hasImages {
		return t.writeWindows(ctx, id)
	}
	accepted, err := assayv1.NewBeltTeachingServiceClient(t.conn).
		AcceptBelt(ctx, &assayv1.AcceptBeltRequest{Id: id, By: t.req.GetBy(), NoWindows: !t.belt.allGood})
	if err != nil {
		return err
	}
	if err := t.useBelt(accepted); err != nil {
		return err
	}
	if !hasImages {
		return t.saveBelt(ctx, accepted)
	}
	if items := accepted.GetItems(); len(items) > 0 {
		good := &assayv1.UpdateTestItemsRequest{Items: items, Truth: assayv1.Truth_TRUTH_GOOD}
		if _, err := t.update(ctx, good); err != nil {
			return err
		}
		fmt.Fprintf(t.remarks, "%d windows are in the collection as good parts.\n", len(items))
		if t.isNew() {
			t.req.Items = items
		}
	}
	return t.addAndTeach(ctx, nil)
}

// useBelt puts the accepted belt into the recipe that is taught.
func (t *teaching) useBelt(accepted *assayv1.AcceptBeltResponse) error {
	switch {
	case t.recipe == nil:
		t.newProduct.Belt = accepted.GetYaml()
		t.req.NewProduct = t.newProduct
	case t.recipeFile == "":
		t.req.Draft = accepted.GetDraft()
	default:
		text, err := recipe.SetBelt([]byte(t.recipeText), accepted.GetYaml())
		if err != nil {
			return fmt.Errorf("%s does not suit the belt: %w", t.recipeFile, err)
		}
		t.recipeText = string(text)
		t.req.Edited.Yaml = t.recipeText
	}
	return nil
}

// saveBelt finishes a change that has no model to teach besides the belt's detector.
func (t *teaching) saveBelt(ctx context.Context, accepted *assayv1.AcceptBeltResponse) error {
	edited := t.req.GetEdited()
	if edited == nil {
		return t.finish(ctx, accepted.GetDraft())
	}
	saved, err := t.app.SaveDraft(ctx, t.conn, &assayv1.SaveDraftRequest{By: t.req.GetBy(), Reason: t.reason},
		[]*assayv1.ApplyRecipeRequest{{Yaml: edited.GetYaml(), Templates: edited.GetTemplates()}})
	if err != nil {
		return err
	}
	return t.finish(ctx, saved.GetId())
}

// proposeBelt sends the video and its marks, prints what the node proposes, and returns the video's ID.
func (t *teaching) proposeBelt(ctx context.Context, labelFile string) (id string, err error) {
	req := t.belt.request
	req.Recipe = t.req.GetRecipe()
	req.By = t.req.GetBy()
	req.Box = t.newProduct.GetBox()
	t.newProduct.Box = nil
	labels, err := readMarks(labelFile)
	if err != nil {
		return "", err
	}
	client := assayv1.NewBeltTeachingServiceClient(t.conn)
	video, err := uploadVideo(ctx, client, t.belt.video)
	if err != nil {
		return "", err
	}
	if video.GetShortened() {
		fmt.Fprintf(t.remarks, "Only the video's first %d frames are used.\n", len(video.GetSeconds()))
	}
	req.Id = video.GetId()
	if req.Marked, err = markedFrames(labels, video.GetSize()); err != nil {
		return "", fmt.Errorf("%w: %s: %w", usage.Err, labelFile, err)
	}
	fmt.Fprintf(t.remarks, "Teaching the belt from %d marked frames ...\n", len(req.GetMarked()))
	proposal, err := client.ProposeBelt(ctx, req)
	if err == nil {
		printBelt(t.remarks, proposal)
	}
	return video.GetId(), err
}

func printBelt(out io.Writer, p *assayv1.BeltProposal) {
	b := proto.ToBelt(p.GetBelt())
	fmt.Fprintf(out, "%d parts of the video get a record. The border cuts %d of them.\n", p.GetParts(), p.GetCutParts())
	fmt.Fprintf(out, "They move %s at %g px/s, and may reach %g px/s. Each gets a window of %s.\n",
		cli.OneLine(string(b.Direction)), p.GetSpeed(), b.MaxSpeed, b.WindowSize)
	for _, warning := range p.GetWarnings() {
		fmt.Fprintln(out, "Warning:", cli.OneLine(warning.GetText()))
	}
}

func readMarks(labelFile string) (labels annotation.File, _ error) {
	data, err := os.ReadFile(labelFile)
	if err == nil {
		labels, err = annotation.Parse(labelFile, data)
	}
	if err != nil {
		return labels, fmt.Errorf("%w: the label file %s cannot be read: %w", usage.Err, labelFile, err)
	}
	return labels, nil
}

var lastNumber = regexp.MustCompile(`(\d+)\D*$`)

// markedFrames returns the frames that have boxes. A labelling tool also lists the frames that nobody has looked at, so
// a frame without a box does not count as empty.
func markedFrames(labels annotation.File, size *assayv1.PixelSize) (marked []*assayv1.MarkedFrame, _ error) {
	for _, im := range labels.Images {
		if len(im.Boxes) == 0 {
			continue
		}
		name := path.Base(strings.ReplaceAll(im.File, `\`, "/"))
		digits := append(lastNumber.FindStringSubmatch(strings.TrimSuffix(name, path.Ext(name))), "", "")[1]
		frame, err := strconv.ParseInt(digits, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("the image %q has no frame number: name it as in frame_000100.jpg", im.File)
		}
		// The frames may have been shrunk for the labelling.
		x := float64(size.GetWidth()) / float64(cmp.Or(im.Size.X, int(size.GetWidth())))
		y := float64(size.GetHeight()) / float64(cmp.Or(im.Size.Y, int(size.GetHeight())))
		if math.Abs(x/y-1) > 0.02 {
			return nil, fmt.Errorf("the image %q has another shape than the video's frames of %s: mark whole frames",
				im.File, proto.ToPixelSize(size))
		}
		m := &assayv1.MarkedFrame{Frame: int32(frame)}
		for _, b := range im.Boxes {
			if !b.IsCrowd {
				m.Parts = append(m.Parts, &assayv1.Box{X1: x * b.X1, Y1: y * b.Y1, X2: x * b.X2, Y2: y * b.Y2})
			}
		}
		marked = append(marked, m)
	}
	if len(marked) == 0 {
		return nil, errors.New("no image has a box: mark every part in two frames")
	}
	return marked, nil
}

func uploadVideo(
	ctx context.Context,
	client assayv1.BeltTeachingServiceClient,
	file string,
) (*assayv1.BeltVideo, error) {
	const chunkBytes = 256 << 10
	in, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("%w: --belt: %w", usage.Err, err)
	}
	defer in.Close()
	stream, err := client.UploadBeltVideo(ctx)
	if err != nil {
		return nil, err
	}
	for {
		chunk, err := io.ReadAll(io.LimitReader(in, chunkBytes))
		if err != nil {
			return nil, fmt.Errorf("%w: --belt: %w", usage.Err, err)
		}
		// If Send fails, CloseAndRecv returns the real error.
		if len(chunk) == 0 || stream.Send(&assayv1.UploadBeltVideoRequest{Data: chunk}) != nil {
			return stream.CloseAndRecv()
		}
	}
}

// writeWindows saves the windows of a video, so that a person can look at them before any is taught as good.
func (t *teaching) writeWindows(ctx context.Context, id string) error {
	dir := cmp.Or(t.belt.windows, t.req.GetRecipe()+"-windows")
	if entries, _ := os.ReadDir(dir); len(entries) > 0 {
		return fmt.Errorf("%w: the folder %s is not empty: teach from it with --good, or name another with --windows",
			usage.Err, dir)
	}
	resp, err := assayv1.NewBeltTeachingServiceClient(t.conn).
		GetBeltWindows(ctx, &assayv1.GetBeltWindowsRequest{Id: id}, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err == nil {
		err = os.MkdirAll(dir, 0o750)
	}
	for i := 0; err == nil && i < len(resp.GetWindows()); i++ {
		err = os.WriteFile(filepath.Join(dir, fmt.Sprintf("window-%03d.jpg", i+1)), resp.GetWindows()[i], 0o600)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(t.remarks, "%d windows are in %s. Look at them, and delete those of bad parts. "+
		"Then repeat this command with: --good %s\n", len(resp.GetWindows()), dir, usage.ShellPath(dir))
	if t.release {
		return fmt.Errorf("%w: nothing is released, because nobody has said which parts are good: "+
			"add --good or --all-good", usage.Err)
	}
	return nil
}
