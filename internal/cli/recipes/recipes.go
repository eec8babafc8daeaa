package recipes

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Command returns "assay recipes".
func Command(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recipes [name]",
		Short: "List, show and change the plant's recipes",
		Long: "List the plant's recipes at their active revision, or show one with its YAML. Errors in recipes and\n" +
			"the node's rejected files are listed below the table.\n\n" + cli.ExitStatusHelp,
		Example: "  assay recipes\n" +
			"  assay recipes my-product",
		Args: cli.Args(0, 1, "at most one"),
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
					return a.WrapError("get recipe "+args[0], err)
				}
				if a.JSON {
					return a.PrintProto(resp)
				}
				if err := printRecipeTable(a, []*assayv1.Recipe{resp.GetRecipe()}); err != nil {
					return err
				}
				fmt.Fprint(a.Out, blindMarginNote(resp.GetYaml()))
				if err := printPLCValues(a, resp.GetRecipe()); err != nil {
					return err
				}
				fmt.Fprintf(a.Out, "\n%s", resp.GetYaml())
				return nil
			}
			resp, err := client.ListRecipes(ctx, &assayv1.ListRecipesRequest{})
			if err != nil {
				return a.WrapError("list recipes", err)
			}
			return printRecipes(a, resp)
		},
	}
	cmd.AddCommand(
		applyCommand(a),
		releaseCommand(a),
		exportCommand(a),
		versionsCommand(a),
		restoreCommand(a),
		retireCommand(a),
	)
	return cmd
}

// printRecipes prints the recipes, followed by the errors for any recipe files that the node rejected.
func printRecipes(a *cli.App, resp *assayv1.ListRecipesResponse) error {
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
		err = printRecipeTable(a, resp.GetRecipes())
	case len(resp.GetProblems()) > 0:
		fmt.Fprintln(a.Out, "No recipe is active.")
	default:
		fmt.Fprintln(a.Out, "No recipe. Use 'assay recipes apply', or put a file into the node's recipes.dir.")
	}
	for _, p := range resp.GetProblems() {
		fmt.Fprintf(a.Out, "\nRejected: %s\n", p)
	}
	return err
}

func printRecipeTable(a *cli.App, recipes []*assayv1.Recipe) error {
	var rows [][]string
	var notes cli.Notes
	numbered := slices.ContainsFunc(recipes, func(r *assayv1.Recipe) bool { return r.GetNumber() != 0 })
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
			cli.VerdictName(r.GetFallback()),
			fmt.Sprint(len(r.GetReferences())),
			fmt.Sprintf("%.12s", r.GetRef().GetDigest()),
			modelsOf(r),
		})
		if numbered {
			number := "-"
			if r.GetNumber() != 0 {
				number = fmt.Sprint(r.GetNumber())
			}
			rows[len(rows)-1] = slices.Insert(rows[len(rows)-1], 1, number)
		}
		notes.Add(name, r.GetMessage())
	}
	columns := []cli.Column{
		{Name: "RECIPE", Width: 32},
		{Name: "REVISION", DropPriority: 1},
		{Name: "READY"},
		{Name: "BUDGET"},
		{Name: "FALLBACK"},
		{Name: "REFERENCES", DropPriority: 2},
		{Name: "DIGEST", DropPriority: 3},
		{Name: "MODEL"},
	}
	if numbered {
		columns = slices.Insert(columns, 1, cli.Column{Name: "NUMBER"})
	}
	err := a.PrintGrid(columns, rows)
	return errors.Join(err, a.PrintNotes(notes))
}

// blindMarginNote returns a paragraph on how much of an image a recipe's alignment can leave uninspected, or "".
func blindMarginNote(text string) string {
	var r struct {
		Reference struct {
			MaxShiftPx float64 `yaml:"max_shift_px"`
			MarginPx   float64 `yaml:"unseen_margin_px"`
		} `yaml:"reference"`
	}
	err := yaml.Unmarshal([]byte(text), &r)
	px := min(r.Reference.MarginPx, r.Reference.MaxShiftPx)
	if err != nil || px == 0 {
		return ""
	}
	return fmt.Sprintf(
		"\nMargin: a shift can leave up to %g px at the template's border uninspected (unseen_margin_px).\n",
		px,
	)
}

// printPLCValues prints how a recipe's results are encoded for the PLC. It lists each tool's bit, each defect code's
// number, and each measured value's index.
func printPLCValues(a *cli.App, r *assayv1.Recipe) error {
	tools := r.GetTools()
	if len(tools) == 0 {
		tools = map[string]*assayv1.Tool{"": {Classes: r.GetClasses()}}
	}
	var rows [][]string
	for _, name := range slices.Sorted(maps.Keys(tools)) {
		classes := tools[name].GetClasses()
		bit := fmt.Sprint(tools[name].GetBit())
		before := len(rows)
		for _, class := range slices.Sorted(maps.Keys(classes)) {
			if code := classes[class].GetCode(); code != "" {
				number := fmt.Sprint(inspection.DefectNumber(code))
				rows = append(rows, []string{cli.OrDash(name), bit, class, code, number})
			}
		}
		if name != "" && len(rows) == before {
			rows = append(rows, []string{name, bit, "-", "-", "-"})
		}
	}
	if len(rows) == 0 {
		return nil
	}
	fmt.Fprintln(a.Out)
	err := a.PrintGrid(
		[]cli.Column{{Name: "TOOL"}, {Name: "PLC BIT"}, {Name: "CLASS"}, {Name: "CODE"}, {Name: "PLC DEFECT"}}, rows,
	)
	if err != nil || len(r.GetPlcValues()) == 0 {
		return err
	}
	rows = nil
	for i, name := range r.GetPlcValues() {
		rows = append(rows, []string{fmt.Sprint(i), cli.OrDash(name)})
	}
	fmt.Fprintln(a.Out)
	return a.PrintGrid([]cli.Column{{Name: "PLC VALUE"}, {Name: "MEASUREMENT"}}, rows)
}

// modelsOf lists the models that a recipe selects, each with the version currently in use.
func modelsOf(r *assayv1.Recipe) string {
	describe := func(selector string, model *assayv1.ModelRef) string {
		return selector + " -> " + cli.OrDash(model.GetVersion())
	}
	if len(r.GetTools()) == 0 {
		return describe(r.GetModelSelector(), r.GetModel())
	}
	var all []string
	for _, t := range r.GetTools() {
		if t.GetModelSelector() == "" {
			all = append(all, t.GetKind())
		} else {
			all = append(all, describe(t.GetModelSelector(), t.GetModel()))
		}
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), ", ")
}
