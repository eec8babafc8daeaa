package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection/syncutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// mistakesWait limits how long PrintTradeOff waits for the test of a product's images. A large collection beside a
	// busy line can take much longer, and the refusal must not wait for that.
	mistakesWait = 30 * time.Second
	mistakesPoll = 250 * time.Millisecond
)

// FormatMistakes returns a line such as "Missed 5 → 2 of 20, false calls 14 → 0 of 20". The counts `before` may be nil.
// They are left out while they are incomplete.
func FormatMistakes(before, now *assayv1.Mistakes) string {
	change := func(was, wasOf, is, of int32) string {
		switch {
		case wasOf == 0 || before.GetPending()+now.GetPending() > 0:
			return fmt.Sprintf("%d of %d", is, of)
		case wasOf == of:
			return fmt.Sprintf("%d → %d of %d", was, is, of)
		}
		return fmt.Sprintf("%d of %d → %d of %d", was, wasOf, is, of)
	}
	badUnit, goodUnit := "", ""
	switch {
	case !now.GetOfObjects():
	case now.GetBadObjects() == 0:
		badUnit, goodUnit = " images", " images"
	case now.GetBadObjects() == now.GetBad():
		badUnit, goodUnit = " objects", " images"
	default:
		badUnit, goodUnit = " objects and unmarked images", " images"
	}
	line := fmt.Sprintf("Missed %s%s, false calls %s%s",
		change(before.GetMissed(), before.GetBad(), now.GetMissed(), now.GetBad()), badUnit,
		change(before.GetFalseCalls(), before.GetGood(), now.GetFalseCalls(), now.GetGood()), goodUnit)
	if now.GetBad()+now.GetGood() == 0 && now.GetNotHeldOut() > 0 {
		line = "Untested"
	}
	var notes []string
	note := func(n int32, format string) {
		if n > 0 {
			notes = append(notes, fmt.Sprintf(format, n))
		}
	}
	note(now.GetFitted(), "limits set from %d of these images")
	note(now.GetTaught(), "%d taught")
	note(now.GetNotHeldOut(), "%d taught without a held-out result, and so not counted")
	note(now.GetBadFromLine(), "%d bad from the line")
	note(now.GetRefusedBad(), "%d more bad, but not judged")
	note(now.GetPending(), "%d not tested yet")
	if len(notes) > 0 {
		line += " (" + strings.Join(notes, ", ") + ")"
	}
	return line
}

// PrintTradeOff prints what a person needs to decide on a draft whose objections can be accepted. For each such recipe,
// that is the mistakes before and after the draft, and the images that --accept can name. It prints nothing if the gate
// has no such objection.
func PrintTradeOff(
	ctx context.Context,
	out io.Writer,
	conn grpc.ClientConnInterface,
	draft string,
	objections []*assayv1.Objection,
) {
	ctx, cancel := context.WithTimeout(ctx, mistakesWait)
	defer cancel()
	recipe := ""
	for _, o := range objections {
		if len(o.GetItems()) == 0 && o.GetConsent() == "" || o.GetByRule() {
			continue
		}
		if o.GetRecipe() != recipe {
			recipe = o.GetRecipe()
			if now := testedMistakes(ctx, conn, recipe, draft); now != nil {
				before := testedMistakes(ctx, conn, recipe, "")
				fmt.Fprintf(out, "%s: %s\n", Sanitize(recipe), FormatMistakes(before, now))
			}
		}
		for i, name := range o.GetItemNames() {
			fmt.Fprintf(out, "  to accept %s: --accept %s\n", Sanitize(name), Sanitize(o.GetItems()[i]))
		}
	}
}

// testedMistakes tests a version on its labelled images until ctx ends, and returns the latest counts. It returns nil if
// there are none, for example because the caller may not start a test.
func testedMistakes(ctx context.Context, conn grpc.ClientConnInterface, recipe, draft string) (m *assayv1.Mistakes) {
	req := &assayv1.TestCollectionRequest{Recipe: recipe, Draft: draft, By: CurrentUser()}
	for {
		resp, err := assayv1.NewCollectionServiceClient(conn).TestCollection(ctx, req)
		if err != nil {
			return m
		}
		m = resp.GetSummary().GetMistakes()
		if m.GetPending() == 0 || resp.GetSummary().GetProblem() != "" || !syncutil.Sleep(ctx, mistakesPoll) {
			return m
		}
	}
}

// AcceptHelp is the help text of the flag --accept.
const AcceptHelp = "accept one objection of the gate: `WHAT` is a newly missed bad image, given by its name or id, " +
	"or else false-calls, forgotten-images or thresholds; repeat the flag for each"
