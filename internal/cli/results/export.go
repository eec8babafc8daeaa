package results

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection/atomicfile"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ExportCommand returns "assay export".
func ExportCommand(a *cli.App) *cobra.Command {
	var flags cli.ResultFlags
	var format, labels, out string
	cmd := &cobra.Command{
		Use:   "export [parts|results|defects|values]",
		Short: "Write parts, results, defects or values as a table, or operator decisions as training data",
		Long: "Write one row per part, result, defect or value, the newest first. Times are UTC.\n\n" +
			"--labels writes a ZIP archive of the images that operators have fully reviewed, with their defects.\n\n" +
			"The output file appears only when it is complete. With '--out -', check the exit status to see\n" +
			"whether the export is complete. docs/how-to/export.md describes the columns.\n\n" + cli.ExitStatusHelp,
		Example: "  assay export parts --lot LOT-7 --format parquet\n" +
			"  assay export defects --since 8h --out shift.xlsx\n" +
			"  assay export --labels coco --recipe bottle",
		Args: cli.Args(0, 1, "parts, results, defects or values"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req, extension, err := exportRequest(args, format, labels, out)
			if err != nil {
				return err
			}
			if req.Filter, err = flags.Build(); err != nil {
				return err
			}
			if out == "-" {
				_, err := download(cmd.Context(), a, req, a.Out)
				return err
			}
			name := fmt.Sprintf("assay-%s-%s.%s", req.GetTable(), time.Now().UTC().Format("20060102T150405Z"),
				extension)
			return exportFile(cmd.Context(), a, req, cmp.Or(out, name))
		},
	}
	flags.Register(cmd)
	cmd.Flags().
		StringVar(&format, "format", "", "xlsx, csv, ndjson or parquet, or dfq for values (default: the extension of --out, else csv)")
	cmd.Flags().StringVar(&labels, "labels", "", "write training data instead of a table: coco or yolo")
	cmd.Flags().
		StringVarP(&out, "out", "o", "", "the file, or - for standard output (default: assay-TABLE-TIME.FORMAT)")
	return cmd
}

func exportRequest(args []string, format, labels, out string) (_ *assayv1.ExportRequest, extension string, _ error) {
	if labels != "" {
		if len(args) > 0 || format != "" || labels != "coco" && labels != "yolo" {
			return nil, "", fmt.Errorf("%w: --labels %q: give coco or yolo, without a table and without --format",
				usage.Err, labels)
		}
		return &assayv1.ExportRequest{Table: "labels", Format: labels}, labels + ".zip", nil
	}
	if len(args) == 0 || !slices.Contains([]string{"parts", "results", "defects", "values"}, args[0]) {
		return nil, "", fmt.Errorf("%w: no table is named: give parts, results, defects or values, or --labels",
			usage.Err)
	}
	format = cmp.Or(format, strings.ToLower(strings.TrimPrefix(filepath.Ext(out), ".")), "csv")
	if !slices.Contains([]string{"xlsx", "csv", "ndjson", "parquet", "dfq"}, format) {
		return nil, "", fmt.Errorf(
			"%w: format %q: give --format xlsx, csv, ndjson or parquet, or dfq for values",
			usage.Err,
			format,
		)
	}
	return &assayv1.ExportRequest{Table: args[0], Format: format}, format, nil
}

func exportFile(ctx context.Context, a *cli.App, req *assayv1.ExportRequest, name string) error {
	// Refuse a device, link or other special file, because the atomic write below would replace it with a regular file.
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%w: --out %s is not a regular file: name one, or give - for standard output",
			usage.Err, name)
	}
	f, err := atomicfile.Create(name, 0o666)
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	defer f.Discard()
	sum, err := download(ctx, a, req, f)
	if err == nil {
		err = f.Commit()
	}
	if err != nil {
		return fmt.Errorf("%s was not written: %w", name, err)
	}
	if a.JSON {
		return a.PrintJSON(map[string]any{
			"thin_boxes": sum.GetThinBoxes(),
			"file":       name,
			"rows":       sum.GetRows(),
			"left_out":   sum.GetLeftOut(),
		})
	}
	fmt.Fprintf(a.Out, "Wrote %d %s to %s.\n",
		sum.GetRows(), strings.Replace(req.GetTable(), "labels", "labelled images", 1), name)
	for _, reason := range slices.Sorted(maps.Keys(sum.GetLeftOut())) {
		fmt.Fprintf(a.Out, "Left out (%s): %d\n", cli.Sanitize(reason), sum.GetLeftOut()[reason])
	}
	return nil
}

func download(
	ctx context.Context,
	a *cli.App,
	req *assayv1.ExportRequest,
	w io.Writer,
) (*assayv1.ExportSummary, error) {
	conn, err := a.Dial()
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	stream, err := assayv1.NewExportServiceClient(conn).Export(ctx, req)
	if err != nil {
		return nil, a.WrapError("export", err)
	}
	for {
		m, err := stream.Recv()
		switch {
		case errors.Is(err, io.EOF):
			return nil, errors.New("the export ended without its summary: try again")
		// WrapError would report UNAVAILABLE as "the connected node is down". That would mislead here, because the
		// unavailable node may be another one, which stores an image for the export.
		case err != nil:
			return nil, fmt.Errorf("export: %s", status.Convert(err).Message())
		case m.GetSummary() != nil:
			if warning := m.GetSummary().GetWarning(); warning != "" {
				fmt.Fprintf(os.Stderr, "Warning: %s.\n", cli.Sanitize(warning))
			}
			return m.GetSummary(), nil
		}
		if _, err := w.Write(m.GetChunk()); err != nil {
			return nil, err
		}
	}
}
