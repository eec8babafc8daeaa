package parts

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FreeCommand returns "assay free", which frees parts that the interlock refuses after a restore from backup. They
// are refused because the restore may have lost a FAIL result.
func FreeCommand(a *cli.App) *cobra.Command {
	req := &assayv1.FreePartsRequest{}
	cmd := &cobra.Command{
		Use:   "free {SERIAL... | --all} --reason TEXT",
		Short: "Free parts that the interlock refuses after a restore",
		Long: "After a restore the interlock refuses all earlier parts, because a FAIL after the backup would be\n" +
			"lost. Use this command to free parts if another source, such as your MES, shows that they did not\n" +
			"fail. Their verdicts do not change; your name and reason are recorded. Requires the admin role:\n" +
			"see 'assay keys --help'.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay free SN1 SN2 --reason 'the MES has no later result'\n" +
			"  assay free --all --reason 'moved to a new disk while the node was stopped'",
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, serials []string) error {
			if req.Serials = serials; req.GetAll() == (len(serials) > 0) {
				return fmt.Errorf("%w: it is not clear which parts are meant: give either serials or --all", usage.Err)
			}
			if req.GetReason() == "" {
				return fmt.Errorf(
					"%w: --reason is missing: say how you know that the parts did not fail after the backup", usage.Err,
				)
			}
			return cli.Call(
				a,
				cmd,
				"free parts",
				assayv1.NewPartServiceClient,
				func(ctx context.Context, c assayv1.PartServiceClient) error {
					resp, err := c.FreeParts(ctx, req)
					switch {
					case err != nil:
						return err
					case a.JSON:
						return a.PrintProto(resp)
					case req.GetAll():
						serials = []string{"all parts"}
					}
					fmt.Fprintf(a.Out, "Freed %s: measurements from before the restore count again.\n",
						strings.Join(serials, ", "))
					return nil
				},
			)
		},
	}
	cmd.Flags().BoolVar(&req.All, "all", false, "free every part that was measured before the restore")
	cmd.Flags().StringVar(&req.Reason, "reason", "", "why these parts cannot have failed after the backup (required)")
	return cmd
}
