package modelcmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"

	"github.com/assay-vision/assay/internal/cli"
)

// Command returns "assay models".
func Command(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "models [name[@version]]",
		Short: "List the node's models, or show one with its manifest",
		Long:  "List the node's models and their state, or show one with its manifest.\n\n" + cli.ExitStatusHelp,
		Example: "  assay models\n" +
			"  assay models pcb-pair@1",
		Args: cli.Args(0, 1, "at most one"),
		RunE: func(cmd *cobra.Command, args []string) error {
			conn, err := a.Dial()
			if err != nil {
				return err
			}
			defer conn.Close()
			client := assayv1.NewModelServiceClient(conn)
			ctx, cancel := cli.CallContext(cmd.Context())
			defer cancel()
			if len(args) == 1 {
				name, ver, _ := strings.Cut(args[0], "@")
				resp, err := client.GetModel(ctx, &assayv1.GetModelRequest{Name: name, Version: ver})
				if err != nil {
					return a.WrapError("get model "+args[0], err)
				}
				if a.JSON {
					return a.PrintProto(resp)
				}
				if err := printModelTable(a, []*assayv1.Model{resp.GetModel()}); err != nil {
					return err
				}
				fmt.Fprintf(a.Out, "\n%s", resp.GetManifest())
				return nil
			}
			resp, err := client.ListModels(ctx, &assayv1.ListModelsRequest{})
			if err != nil {
				return a.WrapError("list models", err)
			}
			if a.JSON {
				for _, m := range resp.GetModels() {
					if err := a.PrintProto(m); err != nil {
						return err
					}
				}
				return nil
			}
			return printModelTable(a, resp.GetModels())
		},
	}
	cmd.AddCommand(
		profileCommand(a),
		importCommand(a),
		optimizeCommand(a),
		installCommand(a),
		pushCommand(a),
		activateCommand(a),
		removeCommand(a),
	)
	return cmd
}

func printModelTable(a *cli.App, models []*assayv1.Model) error {
	var rows [][]string
	var notes cli.Notes
	for _, m := range models {
		var inputs []string
		for _, in := range m.GetInputs() {
			inputs = append(inputs,
				fmt.Sprintf("%dx%dx%d %s", in.GetWidth(), in.GetHeight(), in.GetChannels(), in.GetType()))
		}
		active := "-"
		if m.GetActive() {
			active = "yes"
		}
		name := m.GetRef().GetName() + "@" + m.GetRef().GetVersion()
		rows = append(rows, []string{
			name,
			active,
			strings.ToLower(strings.TrimPrefix(m.GetState().String(), "MODEL_STATE_")),
			m.GetTask(),
			cli.OrDash(strings.Join(m.GetDevices(), ", ")),
			fmt.Sprintf("%.12s", m.GetRef().GetDigest()),
			strings.Trim(fmt.Sprint(m.GetBatchSizes()), "[]"),
			strings.Join(inputs, ", "),
		})
		if text := m.GetDescription(); text != "" {
			notes.Add(name, "made for: "+text)
		}
		if graph := m.GetGraph(); graph != "" {
			notes.Add(name, "runs graph "+graph+": "+m.GetGraphReason())
		}
		if operators := m.GetCpuOperators(); len(operators) > 0 {
			notes.Add(name, "operators left to the CPU: "+strings.Join(operators, ", "))
		}
		notes.Add(name, m.GetMessage())
	}
	err := a.PrintGrid([]cli.Column{
		{Name: "MODEL", Width: 32},
		{Name: "ACTIVE"},
		{Name: "STATE"},
		{Name: "TASK", DropPriority: 1},
		{Name: "RUNS ON"},
		{Name: "DIGEST", DropPriority: 2},
		{Name: "BATCHES", DropPriority: 3},
		{Name: "INPUT"},
	}, rows)
	return errors.Join(err, a.PrintNotes(notes))
}
