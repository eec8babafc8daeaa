package replays

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// imagesInReport is the maximum length of each list of images in a printed report. "assay replay images" prints the
// full lists.
const imagesInReport = 20

func progress(r *assayv1.Replay) string {
	if r.GetLive() != nil {
		return fmt.Sprint(r.GetDone())
	}
	if !r.GetListed() {
		return fmt.Sprintf("%d of %d or more", r.GetDone(), r.GetTotal())
	}
	return fmt.Sprintf("%d of %d", r.GetDone(), r.GetTotal())
}

// print prints a replay's report, or its progress if the replay is still running. It returns an error if the replay
// ended without a report.
func (s *session) print(ctx context.Context, r *assayv1.Replay) error {
	var noReport error
	running := r.GetState() == assayv1.ReplayState_REPLAY_STATE_RUNNING
	if !running && r.GetReport() == nil {
		noReport = fmt.Errorf("replay %s %s: %s", r.GetId(), proto.EnumName(r.GetState()), cli.OneLine(r.GetDetail()))
	}
	if s.app.JSON {
		if err := s.app.PrintProto(r); err != nil {
			return err
		}
		return noReport
	}
	out := s.app.Out
	fmt.Fprintf(out, "Replay %s of recipe %s on %s\n", r.GetId(), cli.Sanitize(r.GetDraft().GetRecipe().GetName()),
		cli.Sanitize(r.GetSource()))
	fmt.Fprintf(out, "  draft   %s\n", describeSide(r.GetDraft(), r.GetDraftId()))
	fmt.Fprintf(out, "  active  %s\n\n", describeSide(r.GetBaseline(), ""))
	switch {
	case noReport != nil:
		return noReport
	case r.GetLive() != nil:
		return s.printLive(ctx, r)
	case running:
		fmt.Fprintf(out, "It runs, and has %s images. Follow it with 'assay replay show %s --wait'.\n",
			progress(r), r.GetId())
		if r.GetDetail() != "" {
			printWaiting(out, r)
		}
		return nil
	case r.GetTotal() == 0 && r.GetTestSet() != "":
		fmt.Fprintln(out, "The test set has no such image. Fill it with 'assay collection add', "+
			"or replay recorded frames with --since.")
		return nil
	case r.GetTotal() == 0:
		fmt.Fprintln(out, "No frame of this recipe matches.")
		return nil
	}
	return s.printReport(ctx, r)
}

func describeSide(side *assayv1.ReplaySide, draftID string) string {
	if side == nil {
		return "none"
	}
	text := fmt.Sprintf("revision %d", side.GetRecipe().GetRevision())
	if side.GetRecipe().GetRevision() == 0 {
		text = "a new revision"
	}
	if label := proto.ToModelRef(side.GetModel()).Label(); label != "" {
		text += " with " + cli.Sanitize(label)
	}
	if draftID != "" {
		text = draftID + ": " + text
	}
	return text
}

func (s *session) printReport(ctx context.Context, r *assayv1.Replay) error {
	p := r.GetReport()
	out := s.app.Out
	fmt.Fprintf(out, "Judged %d of %d images. Changed verdicts: %d. Defects that only the draft passes: %d.\n",
		p.GetImages()-p.GetMissing()-p.GetUnjudged(), p.GetImages(), p.GetChanged()-p.GetChangedClassOnly(),
		p.GetLost())
	if n := p.GetChangedClassOnly(); n > 0 {
		fmt.Fprintf(out, "Images that keep their verdict, but get another class: %d.\n", n)
	}
	title := "Images"
	if imagesOf(p.GetLearned()) > 0 {
		title = "Images that no model learned from"
	}
	if err := s.printComparison(title, p.GetUnseen(), r.GetBaseline() != nil); err != nil {
		return err
	}
	err := s.printComparison("Images that a model learned from", p.GetLearned(), r.GetBaseline() != nil)
	if err != nil {
		return err
	}
	if n := p.GetBadObjects(); n > 0 {
		fmt.Fprintf(out, "\nMarked objects in the defective images: %d. The passed defects and the escapes count "+
			"objects, and all other figures count images.\n", n)
	}
	if n := p.GetFittedImages(); n > 0 {
		fmt.Fprintf(out, "\nImages that chose the recipe's settings: %d. Expect more mistakes on new parts.\n", n)
	}
	if p.GetAll().GetDraft().GetEscapes().GetOf() == 0 {
		fmt.Fprintln(out, "\nThe escape rate is unknown: it needs defects that no model has selected or learned, "+
			"and that chose no settings.\n"+
			"Add a folder of bad samples with 'assay collection add', and replay that set.")
	}
	if p.GetDraftLatency().GetImages() > 0 {
		fmt.Fprintln(out)
		err := s.app.PrintTable("LATENCY, MS\tP50\tP99\tMAX\tBUDGET\tOVER BUDGET", func(w io.Writer) {
			writeLatency(w, "draft", p.GetDraftLatency())
			writeLatency(w, "active", p.GetBaselineLatency())
		})
		if err != nil {
			return err
		}
	}
	for _, list := range []struct {
		title string
		state assayv1.ReplayImageState
		count int32
	}{
		{"Changed results", assayv1.ReplayImageState_REPLAY_IMAGE_STATE_CHANGED, p.GetChanged()},
		{
			"Missing images, excluded from the rates",
			assayv1.ReplayImageState_REPLAY_IMAGE_STATE_MISSING, p.GetMissing(),
		},
		{"Not judged, excluded from the rates", assayv1.ReplayImageState_REPLAY_IMAGE_STATE_UNJUDGED, p.GetUnjudged()},
	} {
		if list.count == 0 {
			continue
		}
		fmt.Fprintf(out, "\n%s: %d\n", list.title, list.count)
		if err := s.printImages(ctx, r.GetId(), list.state, imagesInReport); err != nil {
			return err
		}
		if list.count > imagesInReport {
			fmt.Fprintf(out, "... and %d more: see 'assay replay images %s --state %s'\n",
				list.count-imagesInReport, r.GetId(), proto.EnumName(list.state))
		}
	}
	if r.GetDraftId() != "" && r.GetPurpose() == "" {
		s.printCheck(ctx, r.GetDraftId())
	}
	return nil
}

// printCheck prints whether the tested change (the draft) could be put into production now. An error is printed rather
// than returned, because the rest of the report is still useful.
func (s *session) printCheck(ctx context.Context, draft string) {
	out := s.app.Out
	call, cancel := cli.CallContext(ctx)
	defer cancel()
	check, err := assayv1.NewDraftServiceClient(s.conn).CheckDraft(call, &assayv1.CheckDraftRequest{Id: draft})
	pending := cli.Sanitize(strings.Join(check.GetPendingTestSets(), ", "))
	switch {
	case err != nil:
		fmt.Fprintf(out, "\nGate: none: %s\n", cli.OneLine(status.Convert(err).Message()))
		return
	case len(check.GetObjections()) > 0:
		fmt.Fprintln(out, "\nGate: a release by you would be blocked.")
	case pending != "":
		fmt.Fprintln(out, "\nGate: not decided yet.")
	default:
		fmt.Fprintln(out, "\nGate: passed. The draft meets any release rule, and loses no confirmed defect.")
	}
	for _, o := range check.GetObjections() {
		fmt.Fprintf(out, "  %s\n", cli.OneLine(o.GetText()))
	}
	for _, gap := range check.GetUnchecked() {
		fmt.Fprintf(out, "  not checked: %s\n", cli.OneLine(gap))
	}
	for _, note := range check.GetNotes() {
		fmt.Fprintf(out, "  note: %s\n", cli.OneLine(note.GetText()))
	}
	if pending != "" {
		fmt.Fprintf(out, "  a release first replays these test sets: %s\n", pending)
	}
	cli.PrintTradeOff(ctx, out, s.conn, draft, check.GetObjections())
	if remedy := check.GetRemedy(); remedy != "" {
		fmt.Fprintf(out, "Next: %s\n", cli.OneLine(remedy))
		return
	}
	fmt.Fprintf(out, "To release the draft: assay recipes release %s --reason TEXT\n", draft)
}

func imagesOf(c *assayv1.ReplayComparison) int32 {
	return c.GetGood() + c.GetDefective() + c.GetUndecided()
}

func (s *session) printComparison(title string, c *assayv1.ReplayComparison, withBaseline bool) error {
	if imagesOf(c) == 0 {
		return nil
	}
	fmt.Fprintf(s.app.Out, "\n%s: %d defective, %d good, %d without truth\n",
		title, c.GetDefective(), c.GetGood(), c.GetUndecided())
	header := "\tDEFECTS PASSED\tINDEPENDENT ESCAPES (95 % INTERVAL)\tFALSE CALLS (95 % INTERVAL)" +
		"\tDEFECTS UNDETERMINED\tPASS"
	return s.app.PrintTable(header, func(w io.Writer) {
		writeScore(w, "draft", c.GetDraft())
		if withBaseline {
			writeScore(w, "active", c.GetBaseline())
		}
	})
}

func writeScore(w io.Writer, side string, s *assayv1.ReplayScore) {
	fmt.Fprintf(w, "%s\t%d\t%s\t%s\t%d\t%d\n",
		side, s.GetMissed(), formatRate(s.GetEscapes()), formatRate(s.GetFalseCalls()), s.GetRefused(), s.GetPassed())
}

func formatRate(r *assayv1.Rate) string {
	if r.GetOf() == 0 {
		return "unknown"
	}
	return fmt.Sprintf("%d of %d, %s %% (%s to %s)", r.GetCount(), r.GetOf(),
		cli.FormatPercent(r.GetValue()), cli.FormatPercent(r.GetLow()), cli.FormatPercent(r.GetHigh()))
}

func writeLatency(w io.Writer, side string, l *assayv1.ReplayLatency) {
	if l.GetImages() == 0 {
		return
	}
	fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d of %d\n", side,
		cli.FormatMillis(l.GetP50().AsDuration()), cli.FormatMillis(l.GetP99().AsDuration()),
		cli.FormatMillis(l.GetMax().AsDuration()), cli.FormatMillis(l.GetBudget().AsDuration()),
		l.GetOverBudget(), l.GetImages())
}

// printImages lists a replay's images that have the given state, and stops after `limit` images. The state UNSPECIFIED
// selects all images. Lines are not truncated, so that users can copy names and paths.
func (s *session) printImages(ctx context.Context, id string, state assayv1.ReplayImageState, limit int) error {
	req := &assayv1.ListReplayImagesRequest{Id: id, State: state, PageSize: int32(min(limit, 1000))}
	for {
		call, cancel := cli.CallContext(ctx)
		page, err := s.client.ListReplayImages(call, req)
		cancel()
		if err != nil {
			return s.app.WrapError("list the images of replay "+id, err)
		}
		images := page.GetImages()[:min(len(page.GetImages()), limit)]
		if err := s.printPage(images, state); err != nil {
			return err
		}
		limit -= len(images)
		if req.PageToken = page.GetNextPageToken(); req.GetPageToken() == "" || limit == 0 {
			return nil
		}
	}
}

func (s *session) printPage(images []*assayv1.ReplayImage, state assayv1.ReplayImageState) error {
	if s.app.JSON {
		for _, im := range images {
			if err := s.app.PrintProto(im); err != nil {
				return err
			}
		}
		return nil
	}
	withVerdicts := state != assayv1.ReplayImageState_REPLAY_IMAGE_STATE_MISSING &&
		state != assayv1.ReplayImageState_REPLAY_IMAGE_STATE_UNJUDGED
	header := "SERIAL OR NAME\tTRUTH\tACTIVE\tDRAFT\tIMAGE"
	if !withVerdicts {
		header = "NAME\tSERIAL\tTRUTH\tREASON"
	}
	return s.app.PrintTable(header, func(w io.Writer) {
		for _, im := range images {
			name := cli.Sanitize(im.GetName())
			serial := cli.Sanitize(im.GetSerial())
			truth := proto.EnumName(im.GetTruth())
			if im.GetLearned() {
				truth += ", learned"
			}
			if !withVerdicts {
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", name, cli.OrDash(serial), truth, cli.OneLine(im.GetProblem()))
				continue
			}
			active := describeJudgement(im.GetBaseline()) + describeClasses(im, (*assayv1.ClassChange).GetBefore)
			draft := describeJudgement(im.GetDraft()) + describeClasses(im, (*assayv1.ClassChange).GetAfter)
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", cmp.Or(serial, name), truth, active, draft,
				cmp.Or(im.GetImagePath(), cli.OneLine(im.GetProblem())))
		}
	})
}

// describeClasses formats one side of an image's changed classes, such as " as 2 banana". It returns "" if no class has
// changed.
func describeClasses(im *assayv1.ReplayImage, side func(*assayv1.ClassChange) string) string {
	if len(im.GetClassChanges()) == 0 {
		return ""
	}
	return " as " + cli.Sanitize(cli.CountNames(proto.MapSlice(im.GetClassChanges(), side)))
}

// describeJudgement formats a verdict with its defects or its reason. For example, two defects of the class "short"
// give "FAIL: 2 short".
func describeJudgement(m *assayv1.Judgement) string {
	if m == nil {
		return "-"
	}
	switch j := proto.ToJudgement(m); {
	case j.Verdict == inspection.Pass:
		return j.Verdict.String()
	case len(j.Called()) > 0:
		return j.Verdict.String() + ": " + cli.Sanitize(cli.CountNames(cli.Classes(j.Called())))
	default:
		return j.Verdict.String() + ": " + string(j.Reason)
	}
}
