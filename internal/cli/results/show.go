package results

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// showResult prints one result. The argument heatmap is an optional path, to which it saves the result's first heatmap.
func showResult(ctx context.Context, a *cli.App, client assayv1.ResultServiceClient, id, heatmap string) error {
	ctx, cancel := cli.CallContext(ctx)
	defer cancel()
	resp, err := client.GetResult(ctx, &assayv1.GetResultRequest{Id: id})
	if err != nil {
		return a.WrapError("get result "+id, err)
	}
	if heatmap != "" {
		if err := writeHeatmap(resp.GetResult(), heatmap); err != nil {
			return err
		}
	}
	if a.JSON {
		return a.PrintProto(resp.GetResult())
	}
	return printResult(a, resp.GetResult())
}

// writeHeatmap writes the image of a result's first heatmap to a file.
func writeHeatmap(r *assayv1.Result, file string) error {
	for _, j := range r.GetJudgements() {
		if encoded := j.GetHeatmap().GetPng(); len(encoded) > 0 {
			return os.WriteFile(file, encoded, 0o644) //nolint:gosec // an image for all who may read the folder
		}
	}
	return fmt.Errorf("result %s has no heatmap: only anomaly models give one", r.GetId())
}

func printResult(a *cli.App, r *assayv1.Result) error {
	k := r.GetKey()
	f := r.GetFrame()
	im := r.GetImage()
	frame := fmt.Sprintf("%s/%s/%s, session "+
		"%s, seq %d", k.GetLine(), k.GetStation(), k.GetCamera(), k.GetSession(), k.GetSeq())
	effective := cli.VerdictName(r.GetEffective().GetVerdict()) + " " + r.GetEffective().GetReason()

	err := a.PrintTable("RESULT\t"+r.GetId(), func(w io.Writer) {
		for _, row := range [][2]string{
			{"frame", frame},
			{"effective", strings.TrimSpace(effective)},
			{"stopped", r.GetRefusal().GetDetail()},
			{"serial", f.GetSerial()},
			{"view", f.GetView()},
			{"run", f.GetRunId()},
			{"lot", f.GetLot()},
			{"work order", f.GetWorkOrder()},
			{"product", f.GetProduct()},
			{"recipe", f.GetRecipe()},
			{"fields", inspection.RecordedFields(f.GetFields()).String()},
			{"captured", cli.FormatTimestamp(f.GetCapturedAt())},
			{"encoder", formatEncoder(f)},
			{"on the belt", formatWindow(f.GetWindow())},
			{"received", cli.FormatTimestamp(r.GetReceived())},
			{"recorded", cli.FormatTimestamp(r.GetRecorded())},
			{"image", describeImage(im)},
			{"node", r.GetNode()},
		} {
			if row[1] != "" {
				fmt.Fprintf(w, "%s\t%s\n", row[0], cli.Sanitize(row[1]))
			}
		}
		if r.GetSuperseded() {
			fmt.Fprintln(w, "superseded\tby a later run: it awaits no review")
		}
		if r.GetSimulated() {
			fmt.Fprintln(w, "simulated\tyes")
		}
	})
	if err != nil {
		return err
	}

	for i, j := range r.GetJudgements() {
		if err := printJudgement(a, i, j); err != nil {
			return err
		}
	}
	for _, n := range r.GetAnnounced() {
		fmt.Fprintf(a.Out, "\nAnnounced: %s by %s %s at %s\n", cli.VerdictName(n.GetVerdict()),
			enumName(n.GetSource(), "SOURCE_"), n.GetReason(), cli.FormatTime(n.GetAt().AsTime()))
	}
	return printDispositions(a, r)
}

func printJudgement(a *cli.App, i int, j *assayv1.Judgement) error {
	fmt.Fprintf(a.Out, "\nJudgement %d: %s by %s (%s) %s\n", i, cli.VerdictName(j.GetVerdict()),
		enumName(j.GetSource(), "SOURCE_"), enumName(j.GetRole(), "ROLE_"), j.GetReason())
	if j.GetDetail() != "" {
		for line := range strings.Lines(j.GetDetail()) {
			fmt.Fprintf(a.Out, "  %s\n", cli.Sanitize(strings.TrimSpace(line)))
		}
	}
	fmt.Fprintf(a.Out, "  model %s, recipe %s revision %d %.12s, node %s, device %s\n", formatModels(j.GetModel()),
		j.GetRecipe().GetName(), j.GetRecipe().GetRevision(), j.GetRecipe().GetDigest(), j.GetNode(),
		cli.OrDash(j.GetDevice()))
	if steps := formatTimings(j.GetTimings()); steps != "" {
		fmt.Fprintf(a.Out, "  ms: %s\n", steps)
	}

	if f := j.GetImageStats(); f != nil {
		fmt.Fprintf(a.Out, "  image: %dx%d px, mean %.1f, contrast %.1f, sharpness %.1f",
			f.GetWidth(), f.GetHeight(), f.GetMean(), f.GetContrast(), f.GetSharpness())
		if f.GetAligned() {
			fmt.Fprintf(a.Out, ", shifted by %.2f, %.2f px", f.GetShiftX(), f.GetShiftY())
		}
		fmt.Fprintln(a.Out)
	}
	if p := j.GetImageStats().GetPose(); p != nil {
		fmt.Fprintf(a.Out, "  pose: turned by %.2f degrees, template's origin at %.1f, %.1f px, score %.2f\n",
			p.GetAngle(), p.GetX(), p.GetY(), p.GetScore())
	}
	if h := j.GetHeatmap(); h != nil {
		fmt.Fprintf(a.Out, "  heatmap: over %s px, scores %.4g to %.4g; --heatmap FILE writes its image\n",
			formatBox(h.GetArea(), 1), h.GetLow(), h.GetHigh())
	}
	if err := printRegions(a, j); err != nil {
		return err
	}
	return printDefects(a, j.GetDefects())
}

func formatModels(ref *assayv1.ModelRef) string {
	var names []string
	for _, m := range proto.ToModelRef(ref).Members() {
		names = append(names, fmt.Sprintf("%s@%s %.12s", m.Name, m.Version, m.Digest))
	}
	return cli.OrDash(strings.Join(names, " + "))
}

// printRegions prints one table row for each inspected region of the image, with the region's verdict, score and
// measured values. The objects of a region follow in rows of their own.
func printRegions(a *cli.App, j *assayv1.Judgement) error {
	if len(j.GetRegions()) == 0 {
		return nil
	}
	return a.PrintTable("  REGION\tTOOL\tMODEL\tVERDICT\tSCORE\tVALUES", func(w io.Writer) {
		for _, g := range j.GetRegions() {
			model := proto.ToModelRef(g.GetModel()).Label()
			score := "-"
			if model != "" {
				score = fmt.Sprintf("%.3f", g.GetScore())
			}
			var values []string
			for _, v := range g.GetValues() {
				values = append(values, proto.ToValue(v).String())
			}
			fmt.Fprintf(w, "  %s\t%s\t%s\t%s\t%s\t%s\n",
				cli.Sanitize(g.GetName()), cli.Sanitize(g.GetTool()), cli.OrDash(model),
				cli.VerdictName(g.GetVerdict()), score, cli.Sanitize(cli.OrDash(strings.Join(values, "; "))))
			for _, o := range g.GetObjects() {
				b := o.GetBox()
				fmt.Fprintf(
					w,
					"    object %d\t\t\t%s\t%.3f\t%s at %.0f,%.0f to %.0f,%.0f\n",
					o.GetNumber(),
					cli.VerdictName(o.GetVerdict()),
					o.GetScore(),
					cli.Sanitize(cmp.Or(o.GetClass(), "found")),
					b.GetX1(),
					b.GetY1(),
					b.GetX2(),
					b.GetY2(),
				)
			}
		}
	})
}

// defectName returns a display name for a defect. The name starts with the defect's class. Where present, it adds the
// kind of object that was counted, the measured value, and the image region.
func defectName(d *assayv1.Defect) string {
	name := d.GetClass()
	if c := d.GetCount(); c != nil {
		name += " " + c.GetClass()
	}
	if v := d.GetValue(); v != nil {
		name += " " + proto.ToValue(v).String()
	}
	if d.GetTool() != "" {
		name += " in " + d.GetRegion()
	}
	return name
}

// enumName returns the name of an enum value in lower case, without its prefix.
func enumName(value fmt.Stringer, prefix string) string {
	return strings.ToLower(strings.TrimPrefix(value.String(), prefix))
}

func printDefects(a *cli.App, defects []*assayv1.Defect) error {
	if len(defects) == 0 {
		return nil
	}
	inMM := slices.ContainsFunc(defects, func(d *assayv1.Defect) bool {
		return d.GetBoxMm() != nil
	})
	header := "  ID\tCLASS\tSCORE\tCALLED\tVERDICT\tCODE\tBOX (px)"
	if inMM {
		header += "\tBOX (mm)"
	}
	return a.PrintTable(header, func(w io.Writer) {
		for _, d := range defects {
			called := "no"
			verdict := "-" // A detection has a verdict only if the recipe counted it as a defect.
			if d.GetCalled() {
				called = "yes"
				verdict = cli.VerdictName(d.GetVerdict())
			}
			fmt.Fprintf(w, "  %d\t%s\t%.3f\t%s\t%s\t%s\t%s", d.GetId(), cli.Sanitize(defectName(d)), d.GetScore(),
				called, verdict, cli.Sanitize(cli.OrDash(d.GetCode())), formatBox(d.GetBox(), 1))
			if inMM {
				fmt.Fprintf(w, "\t%s", formatBox(d.GetBoxMm(), 3))
			}
			fmt.Fprintln(w)
		}
	})
}

func formatBox(b *assayv1.Box, digits int) string {
	if b == nil {
		return "-"
	}
	return fmt.Sprintf("%.*f, %.*f - %.*f, %.*f",
		digits, b.GetX1(), digits, b.GetY1(), digits, b.GetX2(), digits, b.GetY2())
}

func formatEncoder(f *assayv1.FrameInfo) string {
	if f == nil || f.Encoder == nil {
		return ""
	}
	return strconv.FormatInt(f.GetEncoder(), 10)
}

func describeImage(im *assayv1.ImageInfo) string {
	if im.GetSize() == 0 {
		return "none came"
	}
	fields := []string{
		enumName(im.GetFormat(), "IMAGE_FORMAT_"),
		fmt.Sprintf("%d bytes", im.GetSize()),
	}
	for _, sum := range [][2]string{{"xxh128", im.GetXxh128()}, {"sha256", im.GetSha256()}} {
		if sum[1] != "" {
			fields = append(fields, sum[0]+" "+sum[1])
		}
	}
	return strings.Join(append(fields, imageState(im.GetState())), ", ")
}

// formatTimings lists the duration of each processing step, omitting zeros. The "commit" step is always zero in a
// stored result, because the timings are saved by that very commit.
func formatTimings(t *assayv1.Timings) string {
	var steps []string
	for _, s := range []struct {
		name     string
		duration *durationpb.Duration
	}{
		{"receive", t.GetReceive()},
		{"queue", t.GetQueue()},
		{"decode", t.GetDecode()},
		{"input", t.GetComputeInput()},
		{"infer", t.GetComputeInfer()},
		{"output", t.GetComputeOutput()},
		{"forward", t.GetForward()},
		{"commit", t.GetCommit()},
	} {
		if s.duration.AsDuration() > 0 {
			steps = append(steps, s.name+" "+cli.FormatMillis(s.duration.AsDuration()))
		}
	}
	return strings.Join(steps, ", ")
}

// formatWindow says where a part lay in the frame of its belt's camera. It returns "" for any other part.
func formatWindow(w *assayv1.BeltWindow) string {
	if w == nil {
		return ""
	}
	b := w.GetPlace()
	text := fmt.Sprintf("x %.0f to %.0f, y %.0f to %.0f px", b.GetX1(), b.GetX2(), b.GetY1(), b.GetY2())
	if w.GetVideoTime() != nil {
		text += fmt.Sprintf(", at second %.2f of the video", w.GetVideoTime().AsDuration().Seconds())
	}
	if w.GetCut() {
		text += ", cut by the border"
	}
	return text
}
