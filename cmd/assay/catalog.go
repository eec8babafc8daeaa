package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"

	"github.com/assay-vision/assay/internal/cli"
)

func (a *app) modelsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "models [name[@version]]",
		Short:   "List the node's models, or show one with its manifest",
		Long:    "List the node's models and their state, or show one with its manifest.\n\n" + exitStatusHelp,
		Example: "  assay models\n  assay models pcb-pair@1",
		Args:    cli.Args(0, 1, "at most one"),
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
					return a.Explain("get model "+args[0], err)
				}
				if a.JSON {
					return a.PrintProto(resp)
				}
				if err := a.modelTable([]*assayv1.Model{resp.GetModel()}); err != nil {
					return err
				}
				fmt.Fprintf(a.Out, "\n%s", resp.GetManifest())
				return nil
			}
			resp, err := client.ListModels(ctx, &assayv1.ListModelsRequest{})
			if err != nil {
				return a.Explain("list models", err)
			}
			if a.JSON {
				for _, m := range resp.GetModels() {
					if err := a.PrintProto(m); err != nil {
						return err
					}
				}
				return nil
			}
			return a.modelTable(resp.GetModels())
		},
	}
	cmd.AddCommand(
		a.profileCommand(),
		a.importCommand(),
		a.pushCommand(),
		a.activateCommand(),
		a.rollbackCommand(),
		a.removeCommand(),
		a.historyCommand(),
	)
	return cmd
}

func (a *app) modelTable(models []*assayv1.Model) error {
	var rows [][]string
	notes := messages{}
	for _, m := range models {
		var inputs []string
		for _, in := range m.GetInputs() {
			inputs = append(
				inputs,
				fmt.Sprintf("%dx%dx%d %s", in.GetWidth(), in.GetHeight(), in.GetChannels(), in.GetType()),
			)
		}
		active := "-"
		if m.GetActive() {
			active = "yes"
		}
		name := m.GetRef().GetName() + "@" + m.GetRef().GetVersion()
		rows = append(rows, []string{
			name,
			active,
			strings.ToLower(trimEnum(m.GetState().String(), "MODEL_STATE_")),
			m.GetTask(),
			cli.Dash(m.GetProvider()),
			fmt.Sprintf(
				"%.12s",
				m.GetRef().GetDigest(),
			),
			strings.Trim(fmt.Sprint(m.GetBatchSizes()), "[]"),
			strings.Join(inputs, ", "),
		})
		if text := m.GetDescription(); text != "" {
			notes.add(name, "made for: "+text)
		}
		notes.add(name, m.GetMessage())
	}
	err := a.PrintGrid([]cli.Column{
		{Name: "MODEL", Width: 32},
		{Name: "ACTIVE"},
		{Name: "STATE"},
		{Name: "TASK", Drop: 1},
		{Name: "RUNS ON"},
		{Name: "DIGEST", Drop: 2},
		{Name: "BATCHES", Drop: 3},
		{Name: "INPUT"},
	}, rows)
	return errors.Join(err, a.printMessages(notes))
}

// messages are notes on a table's rows, printed below it.
type messages [][2]string

func (m *messages) add(name, text string) {
	if text != "" {
		*m = append(*m, [2]string{name, text})
	}
}

func (a *app) printMessages(m messages) error {
	var b strings.Builder
	for i, notes := range m {
		if i == 0 {
			b.WriteString("\n")
		}
		lines := strings.Split(strings.TrimSpace(notes[1]), "\n")
		fmt.Fprintf(&b, "%s: %s\n", cli.Plain(notes[0]), cli.Plain(lines[0]))
		for _, l := range lines[1:] {
			fmt.Fprintf(&b, "    %s\n", cli.Plain(strings.TrimSpace(l)))
		}
	}
	_, err := fmt.Fprint(a.Out, b.String())
	return err
}

func (a *app) recipesCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "recipes [name]",
		Short: "List the node's recipes, or show one with its YAML",
		Long: "List the node's recipes at their current revision, or show one with its YAML. Errors in recipes and\n" +
			"rejected files are listed below the table.\n\n" + exitStatusHelp,
		Example: "  assay recipes\n  assay recipes my-product",
		Args:    cli.Args(0, 1, "at most one"),
		RunE: func(cmd *cobra.Command, args []string) error {
			conn, err := a.Dial()
			if err != nil {
				return err
			}
			defer conn.Close()
			client := assayv1.NewRecipeServiceClient(conn)
			ctx, cancel := cli.CallContext(cmd.Context())
			defer cancel()
			if len(args) == 1 {
				resp, err := client.GetRecipe(ctx, &assayv1.GetRecipeRequest{Name: args[0]})
				if err != nil {
					return a.Explain("get recipe "+args[0], err)
				}
				if a.JSON {
					return a.PrintProto(resp)
				}
				if err := a.recipeTable([]*assayv1.Recipe{resp.GetRecipe()}); err != nil {
					return err
				}
				fmt.Fprintf(a.Out, "\n%s", resp.GetYaml())
				return nil
			}
			resp, err := client.ListRecipes(ctx, &assayv1.ListRecipesRequest{})
			if err != nil {
				return a.Explain("list recipes", err)
			}
			return a.listRecipes(resp)
		},
	}
}

// listRecipes prints the recipes, then the rejected files.
func (a *app) listRecipes(resp *assayv1.ListRecipesResponse) error {
	if a.JSON {
		for _, r := range resp.GetRecipes() {
			if err := a.PrintProto(r); err != nil {
				return err
			}
		}
		if len(resp.GetProblems()) > 0 {
			return a.PrintJSON(map[string]any{"problems": resp.GetProblems()})
		}
		return nil
	}
	var err error
	switch {
	case len(resp.GetRecipes()) > 0:
		err = a.recipeTable(resp.GetRecipes())
	case len(resp.GetProblems()) > 0:
		fmt.Fprintln(a.Out, "No recipe is active.")
	default:
		fmt.Fprintln(a.Out, "No recipe. Put one into the node's recipes.dir; README shows how.")
	}
	for _, p := range resp.GetProblems() {
		fmt.Fprintf(a.Out, "\nRejected: %s\n", p)
	}
	return err
}

func (a *app) recipeTable(recipes []*assayv1.Recipe) error {
	var rows [][]string
	notes := messages{}
	for _, r := range recipes {
		ready := "no"
		if r.GetReady() {
			ready = "yes"
		}
		name := r.GetRef().GetName()
		rows = append(rows, []string{
			name,
			fmt.Sprint(r.GetRef().GetRevision()),
			ready,
			r.GetBudget().AsDuration().String(),
			verdictName(r.GetFallback()),
			fmt.Sprint(
				len(r.GetReferences()),
			),
			fmt.Sprintf("%.12s", r.GetRef().GetDigest()),
			r.GetModelSelector() + " -> " + cli.Dash(r.GetModel().GetVersion()),
		})
		notes.add(name, r.GetMessage())
	}
	err := a.PrintGrid([]cli.Column{
		{Name: "RECIPE", Width: 32},
		{Name: "REVISION", Drop: 1},
		{Name: "READY"},
		{Name: "BUDGET"},
		{Name: "FALLBACK"},
		{Name: "REFERENCES", Drop: 2},
		{Name: "DIGEST", Drop: 3},
		{Name: "MODEL"},
	}, rows)
	return errors.Join(err, a.printMessages(notes))
}
