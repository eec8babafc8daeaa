package containments

import (
	"context"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// These constants limit the length of each printed list of frames. shownItems is the default, and allItems is for
// --all.
const (
	shownItems = 20
	allItems   = math.MaxInt32
)

// maxPage is the largest number of items that a node returns in one page of a list.
const maxPage = 1000

func stateOf(c *assayv1.Containment) string { return proto.EnumName(c.GetState()) }

// isBusy reports whether the nodes are still working on c: finding its parts, putting them on hold, or withdrawing the
// holds.
func isBusy(c *assayv1.Containment) bool {
	return c.GetState() == assayv1.ContainmentState_CONTAINMENT_STATE_PLANNING ||
		c.GetState() == assayv1.ContainmentState_CONTAINMENT_STATE_APPLYING ||
		c.GetState() == assayv1.ContainmentState_CONTAINMENT_STATE_UNDOING
}

func list(ctx context.Context, a *cli.App, service client) error {
	var all []*assayv1.Containment
	for req := (&assayv1.ListContainmentsRequest{}); ; {
		page, err := service.ListContainments(ctx, req)
		if err != nil {
			return err
		}
		all = append(all, page.GetContainments()...)
		if req.PageToken = page.GetNextPageToken(); req.GetPageToken() == "" {
			break
		}
	}
	if a.JSON {
		for _, c := range all {
			if err := a.PrintProto(c); err != nil {
				return err
			}
		}
		return nil
	}
	if len(all) == 0 {
		fmt.Fprintln(a.Out, "There is no containment. 'assay replay DRAFT --contain' begins one with a dry run.")
		return nil
	}
	return a.PrintTable("ID\tSTATE\tEXAMINED\tAFFECTED\tUNJUDGED\tPENDING\tHELD FRAMES\tBY\tSCOPE", func(w io.Writer) {
		for _, c := range all {
			examined := "-"
			if c.ExaminedParts != nil {
				examined = fmt.Sprint(c.GetExaminedParts())
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%d\t%d\t%d\t%s\t%s\n", c.GetId(), stateOf(c), examined,
				c.GetAffected().GetParts(), c.GetUnjudged().GetParts(), c.GetPending().GetParts(),
				c.GetAffected().GetHeldFrames()+c.GetUnjudged().GetHeldFrames(), cli.Sanitize(c.GetCreated().GetBy()),
				describeScope(c.GetScope()))
		}
	})
}

func describeScope(s *assayv1.ContainmentScope) string {
	line := s.GetLine()
	if line == "" {
		line = strings.Join(s.GetLines(), " and ")
	}
	var terms []string
	for _, term := range [...][2]string{
		{"recipe", strings.Join(s.GetRecipes(), " and ")},
		{"line", line},
		{"station", s.GetStation()},
		{"lot", s.GetLot()},
		{"expiry", s.GetExpiry()},
		{"node", s.GetNode()},
		{"device", s.GetDevice()},
		{"model", s.GetModel()},
	} {
		if term[1] != "" {
			terms = append(terms, term[0]+" "+term[1])
		}
	}
	period := "until " + cli.FormatTimestamp(s.GetTo())
	if s.GetFrom() != nil {
		period = "from " + cli.FormatTimestamp(s.GetFrom()) + " " + period
	}
	return cli.Sanitize(strings.Join(append(terms, period), ", "))
}

// show prints a containment and up to three lists of its frames: those affected, those that could not be judged, and
// those still pending. Each list has at most `limit` entries.
func show(ctx context.Context, a *cli.App, service client, c *assayv1.Containment, limit int) error {
	if a.JSON {
		if err := a.PrintProto(c); err != nil || limit != allItems {
			return err
		}
		return eachItem(ctx, service, &assayv1.ListContainmentItemsRequest{Id: c.GetId()}, limit,
			func(it *assayv1.ContainmentItem) error { return a.PrintProto(it) })
	}
	fmt.Fprintf(a.Out, "Containment %s is %s: %s\n", c.GetId(), stateOf(c), describeScope(c.GetScope()))
	printStep(a, "Applied", c.GetApplied())
	printStep(a, "Undone", c.GetUndone())
	if c.GetState() == assayv1.ContainmentState_CONTAINMENT_STATE_FAILED {
		return nil
	}
	if c.ExaminedParts != nil {
		fmt.Fprintf(a.Out, "\nExamined: %s\n", plural(c.GetExaminedParts(), "part"))
		if c.GetExaminedParts() == 0 {
			fmt.Fprintln(a.Out, "The record has no part in this scope, so an empty list clears nothing.")
		}
	}
	unjudged := "To hold without looking"
	if c.GetScope().GetExpiry() != "" {
		unjudged = "Passed with the earlier expiry"
	}
	if c.GetScope().GetDevice() != "" {
		unjudged = "Passed by the device"
	}
	if len(c.GetReplayIds()) > 0 {
		unjudged = "Not judged again"
		printCount(a, c, "Affected", c.GetAffected())
		err := printItems(ctx, a, service, c, assayv1.ContainmentKind_CONTAINMENT_KIND_AFFECTED, limit)
		if err != nil {
			return err
		}
	}
	printCount(a, c, unjudged, c.GetUnjudged())
	if err := printItems(ctx, a, service, c, assayv1.ContainmentKind_CONTAINMENT_KIND_UNJUDGED, limit); err != nil {
		return err
	}
	if c.GetPending().GetFrames() > 0 && c.GetUndone() == nil {
		printCount(a, c, "Still to be judged", c.GetPending())
		if err := printItems(ctx, a, service, c, assayv1.ContainmentKind_CONTAINMENT_KIND_PENDING, limit); err != nil {
			return err
		}
		fmt.Fprintln(a.Out, "From 'apply' on, the interlock refuses these parts until they are judged.\n"+
			"With --unjudged, those whose node is away are held for an operator instead.")
	}
	printNextSteps(a, c)
	return nil
}

func printStep(a *cli.App, verb string, s *assayv1.ContainmentStep) {
	if s != nil {
		fmt.Fprintf(a.Out, "%s by %s at %s: %s\n",
			verb, cli.Sanitize(s.GetBy()), cli.FormatTimestamp(s.GetTime()), cli.OneLine(s.GetReason()))
	}
}

func plural(n int32, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func printCount(a *cli.App, c *assayv1.Containment, title string, n *assayv1.ContainmentCount) {
	fmt.Fprintf(a.Out, "\n%s: %s (%s", title, plural(n.GetParts(), "part"), plural(n.GetFrames(), "frame"))
	if c.GetApplied() != nil {
		fmt.Fprintf(a.Out, ", %d held", n.GetHeldFrames())
	}
	fmt.Fprintln(a.Out, ")")
	if unnamed := n.GetPartsWithoutSerial(); unnamed > 0 {
		fmt.Fprintf(a.Out, "The interlock cannot stop the %s without a serial: use the time and run id instead.\n",
			plural(unnamed, "part"))
	}
}

func eachItem(
	ctx context.Context,
	service client,
	req *assayv1.ListContainmentItemsRequest,
	limit int,
	use func(*assayv1.ContainmentItem) error,
) error {
	for limit > 0 {
		req.PageSize = int32(min(limit, maxPage))
		limited, cancel := cli.CallContext(ctx)
		page, err := service.ListContainmentItems(limited, req)
		cancel()
		if err != nil {
			return err
		}
		for _, it := range page.GetItems() {
			if err := use(it); err != nil {
				return err
			}
		}
		if req.PageToken = page.GetNextPageToken(); req.GetPageToken() == "" {
			break
		}
		limit -= len(page.GetItems())
	}
	return nil
}

func printItems(
	ctx context.Context,
	a *cli.App,
	service client,
	c *assayv1.Containment,
	kind assayv1.ContainmentKind,
	limit int,
) error {
	var items []*assayv1.ContainmentItem
	req := &assayv1.ListContainmentItemsRequest{Id: c.GetId(), Kind: kind}
	err := eachItem(ctx, service, req, limit, func(it *assayv1.ContainmentItem) error {
		items = append(items, it)
		return nil
	})
	if err != nil || len(items) == 0 {
		return err
	}
	err = a.PrintTable("  SERIAL\tVIEW\tSTATION\tRECEIVED\tRESULT\tWHY", func(w io.Writer) {
		for _, it := range items {
			name := cli.OrDash(it.GetSerial())
			if it.GetSerial() == "" && it.GetRunId() != "" {
				name = "run " + it.GetRunId()
			}
			fmt.Fprintf(w, "  %s\t%s\t%s\t%s\t%s\t%s\n", cli.Sanitize(name), cli.Sanitize(cli.OrDash(it.GetView())),
				cli.Sanitize(it.GetLine()+"/"+it.GetStation()), cli.FormatTimestamp(it.GetReceived()), it.GetResultId(),
				cli.OneLine(it.GetWhy()))
		}
	})
	if req.GetPageToken() != "" {
		fmt.Fprintf(a.Out, "  ... 'assay containments %s --all' lists them all.\n", c.GetId())
	}
	return err
}

func printNextSteps(a *cli.App, c *assayv1.Containment) {
	apply := "  assay containments apply " + c.GetId() + " --reason TEXT"
	leftOut := c.GetUnjudged().GetFrames() > c.GetUnjudged().GetHeldFrames() && !c.GetHoldsUnjudged()
	fmt.Fprintln(a.Out)
	switch c.GetState() {
	case assayv1.ContainmentState_CONTAINMENT_STATE_PLANNED:
		fmt.Fprintf(a.Out, "This is a dry run: nothing is held. To hold these parts:\n%s\n", apply)
		if leftOut {
			fmt.Fprintln(a.Out,
				"That leaves out the parts that were not judged again. Add --unjudged to hold them too.")
		}
	case assayv1.ContainmentState_CONTAINMENT_STATE_APPLIED:
		fmt.Fprintln(a.Out, "The interlock refuses each held part until an operator decides it on the review page.")
		if leftOut {
			fmt.Fprintf(a.Out, "The parts that were not judged again are NOT held. To hold them:\n%s --unjudged\n",
				apply)
		}
	default:
		fmt.Fprintln(a.Out, "Its holds are withdrawn. Operators' decisions and other containments' holds stay.")
		return
	}
	if away := c.GetAwayNodes(); len(away) > 0 {
		fmt.Fprintf(a.Out, "Unreachable: node %s. Any further frames from there are added when they arrive.\n",
			cli.Sanitize(strings.Join(away, ", ")))
	}
}
