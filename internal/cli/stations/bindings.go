package stations

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func bindingsCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "bindings LINE/STATION",
		Short: "List the tools that are bound to a station's cameras, and those that wait for a known part",
		Long: "List the tools whose scale, offset, colour or grey levels are valid for a station's cameras. Tools\n" +
			"that must still be confirmed with a known part are listed separately, with the result id of their\n" +
			"camera's latest image. See 'assay stations confirm --help'.\n\n" +
			cli.ExitStatusHelp,
		Example: "  assay stations bindings line-2/gauge",
		Args:    cli.Args(1, 1, "a station as LINE/STATION"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			req := &assayv1.ListBindingsRequest{}
			if req.Line, req.Station, err = cli.ParseStation(args); err != nil {
				return err
			}
			return cli.Call(a, cmd, "list bindings", assayv1.NewBindingServiceClient,
				func(ctx context.Context, c assayv1.BindingServiceClient) error {
					resp, err := c.ListBindings(ctx, req)
					if err != nil {
						return err
					}
					if a.JSON {
						return a.PrintProto(resp)
					}
					if err := printBindings(a, resp.GetBindings(), "No tool is bound to this station."); err != nil {
						return err
					}
					return printUnconfirmed(a, resp.GetUnconfirmed())
				})
		},
	}
}

func confirmCommand(a *cli.App) *cobra.Command {
	req := &assayv1.ConfirmToolsRequest{}
	var truths []string
	cmd := &cobra.Command{
		Use:   "confirm RESULT",
		Short: "Confirm a recipe's tools for a camera, with its image of a known good part",
		Long: "Confirm a recipe's tools for the camera that took an image of a known good part. " +
			"The part must pass, and\n" +
			"must measure close to its true values. 'assay stations bindings' shows the result of the latest image,\n" +
			"and which true values are needed.\n\n" + cli.ExitStatusHelp,
		Example: "  assay stations confirm 5c1f0e7a9b3d4c620000000000000001 --true rim=24.02",
		Args:    cli.Args(1, 1, "the id of a result"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			req.Result = args[0]
			if req.TrueValues, err = parseTruths(truths); err != nil {
				return err
			}
			return cli.Call(a, cmd, "confirm the tools", assayv1.NewBindingServiceClient,
				func(ctx context.Context, c assayv1.BindingServiceClient) error {
					resp, err := c.ConfirmTools(ctx, req)
					if err != nil {
						return err
					}
					if a.JSON {
						return a.PrintProto(resp)
					}
					if resp.GetWarning() != "" {
						fmt.Fprintln(a.Out, "Warning:", resp.GetWarning())
					}
					return printBindings(a, resp.GetBindings(), "No tool was waiting for a known part.")
				})
		},
	}
	cmd.Flags().StringArrayVar(&truths, "true", nil, "a true value of the part, as `REGION=NUMBER`; may be repeated")
	cmd.Flags().StringVar(&req.By, "by", cli.CurrentUser(), "your name, for the audit log")
	return cmd
}

func parseTruths(texts []string) (map[string]float64, error) {
	truths := map[string]float64{}
	for _, text := range texts {
		at := strings.LastIndex(text, "=")
		number, err := strconv.ParseFloat(text[at+1:], 64)
		if at <= 0 || err != nil {
			return nil, fmt.Errorf("%w: --true is %q: write REGION=NUMBER, such as rim=24.02", usage.Err, text)
		}
		truths[text[:at]] = number
	}
	return truths, nil
}

func printBindings(a *cli.App, all []*assayv1.Binding, ifNone string) error {
	if len(all) == 0 {
		fmt.Fprintln(a.Out, ifNone)
		return nil
	}
	return a.PrintTable("RECIPE\tTOOL\tCAMERA\tVIEW\tORIGIN\tBY\tERROR\tIMAGE TAKEN", func(w io.Writer) {
		for _, b := range all {
			var errs []string
			for _, r := range b.GetReadings() {
				errs = append(errs, fmt.Sprintf("%s %+.3g", r.GetRegion(), r.GetMeasured()-r.GetTrueValue()))
			}
			printRow(w, b.GetRecipe(), b.GetTool(), b.GetCamera(), b.GetView(), b.GetOrigin(), b.GetBy(),
				strings.Join(errs, ", "), cli.FormatTimestamp(b.GetImageTaken()))
		}
	})
}

func printUnconfirmed(a *cli.App, images []*assayv1.UnconfirmedImage) error {
	if len(images) == 0 {
		return nil
	}
	fmt.Fprintln(a.Out, "\nThese wait for a known part. Take an image of one, and use 'assay stations confirm':")
	return a.PrintTable("RECIPE\tREGION\tCAMERA\tVIEW\tCAUSE\tTRUE VALUE NEEDED\tLATEST RESULT", func(w io.Writer) {
		for _, m := range images {
			for _, g := range m.GetRegions() {
				needed := strings.TrimSpace(g.GetKnownValue() + " " + g.GetUnit())
				printRow(w, m.GetRecipe(), g.GetName(), m.GetCamera(), m.GetView(), g.GetCause(), needed, m.GetResult())
			}
		}
	})
}
