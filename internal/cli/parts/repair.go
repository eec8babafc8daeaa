package parts

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func repairCommand(a *cli.App) *cobra.Command {
	req := &assayv1.RecordRepairRequest{}
	cmd := &cobra.Command{
		Use:   "repair SERIAL",
		Short: "Record that a part was repaired",
		Long: "Record that a part was repaired. The part can pass once it has been inspected again and is good in\n" +
			"every view that had a defect. A part that is on hold stays on hold.\n\n" +
			"Without --line and --station, the repair applies at every station where the part has an open " +
			"defect.\nA key that is limited to some lines covers no defect that was found on another line.\n\n" +
			"Without --id, the same command within ten minutes is taken for a retry, and records nothing.\n\n" +
			"Exit status: 0 success, 1 an error, 2 wrong usage.",
		Example: "  assay parts repair SN1 --code RESOLDER --note 'U7, pin 3'",
		Args:    cli.Args(1, 1, "the part's serial"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Serial = args[0]
			conn, err := a.Dial()
			if err != nil {
				return err
			}
			defer conn.Close()
			ctx, cancel := cli.CallContext(cmd.Context())
			defer cancel()
			resp, err := assayv1.NewPartServiceClient(conn).RecordRepair(ctx, req)
			if err != nil {
				return a.WrapError("record a repair", err)
			}
			if a.JSON {
				return a.PrintProto(resp)
			}
			if resp.GetRepeated() {
				fmt.Fprintf(
					a.Out,
					"This repair of %s was already recorded, so it covers no defect that was found since. "+
						"To record another repair, give it a new --id.\n",
					cli.Sanitize(req.GetSerial()),
				)
				return nil
			}
			for _, p := range resp.GetParts() {
				fmt.Fprintf(a.Out, "The repair of %s is recorded at %s/%s. %s\n",
					p.GetSerial(), p.GetLine(), p.GetStation(), nextStepAfterRepair(p))
			}
			return nil
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&req.Line, "line", "", "only on this line")
	flags.StringVar(&req.Station, "station", "", "only at this station")
	flags.StringVar(&req.By, "by", cli.CurrentUser(), "who repaired the part")
	flags.StringVar(&req.Code, "code", "", "the plant's code for the repair")
	flags.StringVar(&req.Note, "note", "", "what was done")
	flags.StringVar(&req.Id, "id", "", "idempotency key: repeating the command with the same key records one repair")
	return cmd
}

func nextStepAfterRepair(p *assayv1.Part) string {
	for _, f := range p.GetStanding() {
		isHeld := f.GetKind() == assayv1.FindingKind_FINDING_KIND_HELD
		isContained := f.GetKind() == assayv1.FindingKind_FINDING_KIND_CONTAINED
		if isHeld || isContained {
			return fmt.Sprintf("Run %s is still on hold: decide it on the review page.", runOf(f, p))
		}
	}
	if len(p.GetStanding()) == 0 {
		return "No defect stood against it there."
	}
	for _, f := range p.GetStanding() {
		if !f.GetRepaired() && f.GetStation() != "" {
			return fmt.Sprintf("It does not cover run %s: record a repair there, with a key for that line.",
				runOf(f, p))
		}
	}
	if f := p.GetStanding()[0]; f.GetStation() != "" {
		return fmt.Sprintf("Now measure it again at %s/%s, or at a station with that recipe.",
			f.GetLine(), f.GetStation())
	}
	return "Now measure it there again."
}

// runOf names the run in which finding f was made, for example "1" or "1 at line-2/aoi".
func runOf(f *assayv1.StandingFinding, p *assayv1.Part) string {
	switch {
	case f.GetStation() == "":
		return fmt.Sprint(f.GetRun())
	case f.GetSerial() != p.GetSerial():
		return fmt.Sprintf("%d of serial %q at %s/%s", f.GetRun(), f.GetSerial(), f.GetLine(), f.GetStation())
	}
	return fmt.Sprintf("%d at %s/%s", f.GetRun(), f.GetLine(), f.GetStation())
}

var findingNames = map[assayv1.FindingKind]string{
	assayv1.FindingKind_FINDING_KIND_CALLED:    "defect",
	assayv1.FindingKind_FINDING_KIND_BAD:       "\"bad\" decision",
	assayv1.FindingKind_FINDING_KIND_HELD:      "hold",
	assayv1.FindingKind_FINDING_KIND_CONTAINED: "containment",
}

// describeFindingHistory returns notes on a part's history: an unresolved defect or hold from another run, the latest
// repair, and any retest. Each note starts with "; ", as in "; repaired by Li".
func describeFindingHistory(p *assayv1.Part) (text string) {
	for _, f := range p.GetStanding() {
		if f.GetPartId() != p.GetId() {
			text = fmt.Sprintf("; inherits the %s of run %s", findingNames[f.GetKind()], runOf(f, p))
			break
		}
	}
	if repairs := p.GetRepairs(); len(repairs) > 0 {
		text += "; repaired by " + repairs[len(repairs)-1].GetBy()
	}
	if p.GetMaster() {
		text += "; a challenge part"
	}
	if p.GetRetested() {
		text += "; passed a retest without a repair"
	}
	return text
}
