package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func (a *app) releaseCommand() *cobra.Command {
	req := &assayv1.ReleasePartsRequest{}
	cmd := &cobra.Command{
		Use:   "release {SERIAL... | --all} --reason TEXT",
		Short: "Let measurements from before a restore count again",
		Long: "After a restore the interlock holds all earlier parts: a FAIL that came after the backup is lost. Release parts of\n" +
			"which you know otherwise that they did not fail. Their verdicts stay as they are; your name and reason are recorded.\n" +
			"This is for admins, see 'assay keys --help'.\n\n" + asksOnly,
		Example: "  assay release SN1 SN2 --reason 'the MES has no later result'\n" +
			"  assay release --all --reason 'moved to a new disk while the node was stopped'",
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, serials []string) error {
			if req.Serials = serials; req.GetAll() == (len(serials) > 0) {
				return fmt.Errorf("%w: it is not clear which parts are meant: give either serials or --all", errUsage)
			}
			if req.GetReason() == "" {
				return fmt.Errorf("%w: --reason is missing: say how you know that the parts did not fail after the backup", errUsage)
			}
			return with(a, cmd, "release parts", assayv1.NewPartServiceClient, func(ctx context.Context, c assayv1.PartServiceClient) error {
				resp, err := c.ReleaseParts(ctx, req)
				switch {
				case err != nil:
					return err
				case a.JSON:
					return a.PrintProto(resp)
				case req.GetAll():
					serials = []string{"all parts"}
				}
				fmt.Fprintf(a.Out, "Released %s: measurements from before the restore count again.\n", strings.Join(serials, ", "))
				return nil
			})
		},
	}
	cmd.Flags().BoolVar(&req.All, "all", false, "release every part that was measured before the restore")
	cmd.Flags().StringVar(&req.Reason, "reason", "", "why these parts cannot have failed after the backup (required)")
	return cmd
}
