package results

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxSerials is the maximum number of serials that a search lists.
const maxSerials = 999

func isResultID(s string) bool { return len(s) == 32 && strings.Trim(s, "0123456789abcdef") == "" }

// find looks up the argument of "assay results". For a result ID or a partial serial number, it prints the matches and
// returns true. For a complete serial number, it returns false and leaves the listing to the caller.
func (o *options) find(
	ctx context.Context,
	a *cli.App,
	client assayv1.ResultServiceClient,
	text string,
) (done bool, err error) {
	if text == "" || o.filter.Filter.GetSerial() != "" {
		return false, fmt.Errorf("%w: give one serial: as the argument, or with --serial", usage.Err)
	}
	if !isResultID(text) && (o.watch || o.falseCallsDir != "") {
		return false, nil
	}
	call, cancel := cli.CallContext(ctx)
	defer cancel()
	exact, err := client.ListResults(call, &assayv1.ListResultsRequest{
		Filter:   &assayv1.ResultFilter{Serial: text, Simulated: o.filter.Filter.GetSimulated()},
		PageSize: 1,
	})
	switch {
	case err != nil:
		return false, a.WrapError("find "+text, err)
	// The text is a known serial. Serials take precedence over result IDs, because a serial that is a UUID can look
	// like a result ID.
	case len(exact.GetResults()) > 0:
		return false, nil
	case !isResultID(text):
		return true, o.search(call, a, client, text)
	case o.imageFile != "":
		if err := Draw(ctx, a, client, text, o.imageFile); err != nil {
			return true, err
		}
	}
	return true, showResult(ctx, a, client, text, o.heatmapFile)
}

// search finds the serials that begin or end with `text`, and prints the newest result for each serial.
func (o *options) search(ctx context.Context, a *cli.App, client assayv1.ResultServiceClient, text string) error {
	limit := min(o.limit, maxSerials)
	if o.all {
		limit = maxSerials
	}
	resp, err := client.ListResults(ctx, &assayv1.ListResultsRequest{Search: text, PageSize: int32(limit + 1)})
	if err != nil {
		return a.WrapError("find "+text, err)
	}
	rows := resp.GetResults()
	if len(rows) == 0 {
		return fmt.Errorf("no serial is, begins or ends with %q: check it, or list the results without it", text)
	}
	fmt.Fprintf(os.Stderr, "No part has the serial %q. These begin or end with it, whatever the other filters:\n", text)
	if err := printResults(a, rows[:min(len(rows), limit)], "", false); err != nil {
		return err
	}
	if len(rows) > limit {
		fmt.Fprintln(os.Stderr, "Older serials match too: give more of the serial.")
	}
	return nil
}
