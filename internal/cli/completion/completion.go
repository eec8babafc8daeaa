// Package completion lets the shell complete the names of recipes, models and versions by asking the node.
package completion

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// DefaultTimeout limits the call to the node, so that a shell does not hang when the node is down. A completion then
// takes at most 300 ms, including the program's start-up.
const DefaultTimeout = 200 * time.Millisecond

// completer answers the shell's requests.
type completer struct {
	app     *cli.App
	timeout time.Duration
}

// Register adds completions to root and all commands below it.
func Register(a *cli.App, root *cobra.Command, timeout time.Duration) {
	completer{a, timeout}.register(root)
}

// A nameLister asks a node for the names that may be typed.
type nameLister func(context.Context, grpc.ClientConnInterface) ([]string, error)

func recipeNames(ctx context.Context, conn grpc.ClientConnInterface) (names []string, _ error) {
	list, err := assayv1.NewRecipeServiceClient(conn).ListRecipes(ctx, &assayv1.ListRecipesRequest{})
	for _, r := range list.GetRecipes() {
		names = append(names, r.GetRef().GetName())
	}
	return names, err
}

func modelNames(forms ...func(*assayv1.ModelRef) string) nameLister {
	return func(ctx context.Context, conn grpc.ClientConnInterface) (names []string, _ error) {
		list, err := assayv1.NewModelServiceClient(conn).ListModels(ctx, &assayv1.ListModelsRequest{})
		for _, m := range list.GetModels() {
			for _, form := range forms {
				names = append(names, form(m.GetRef()))
			}
		}
		return names, err
	}
}

// register lets the shell complete recipes, models and versions in cmd and the commands below it.
func (c completer) register(cmd *cobra.Command) {
	name := (*assayv1.ModelRef).GetName
	version := (*assayv1.ModelRef).GetVersion
	both := func(m *assayv1.ModelRef) string { return name(m) + "@" + version(m) }
	flags := map[string]nameLister{
		"recipe":        recipeNames,
		"model":         modelNames(name),
		"model-version": modelNames(version),
	}
	for flag, source := range flags {
		// Ignore the error, which only means that cmd has no such flag.
		_ = cmd.RegisterFlagCompletionFunc(flag, c.completionFunc(source))
	}
	arguments := map[string]nameLister{
		"assay recipes":          recipeNames,
		"assay recipes export":   recipeNames,
		"assay recipes versions": recipeNames,
		"assay recipes restore":  recipeNames,
		"assay recipes retire":   recipeNames,
		"assay thresholds":       recipeNames,
		"assay models":           modelNames(name, both),
		"assay models profile":   modelNames(name, both),
		"assay models activate":  modelNames(both),
		"assay models rm":        modelNames(both),
	}
	if source, ok := arguments[cmd.CommandPath()]; ok {
		cmd.ValidArgsFunction = firstArgOnly(c.completionFunc(source))
	}
	for _, sub := range cmd.Commands() {
		c.register(sub)
	}
}

func (c completer) completionFunc(source nameLister) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		names, err := c.fetchNames(cmd, source)
		if err != nil {
			cobra.CompDebugln(err.Error(), false)
		}
		names = slices.DeleteFunc(names, func(name string) bool {
			return !strings.HasPrefix(name, prefix)
		})
		slices.Sort(names)
		return slices.Compact(names), cobra.ShellCompDirectiveNoFileComp
	}
}

func (c completer) fetchNames(cmd *cobra.Command, source nameLister) ([]string, error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), c.timeout)
	defer cancel()
	// During completion, Cobra runs the hook that calls ChooseNode before it has parsed --addr and --as. Call
	// ChooseNode again, so that these flags take effect.
	if err := c.app.ChooseNode(cmd, cmd.Flag("as").Value.String()); err != nil {
		return nil, err
	}
	conn, err := c.app.Dial()
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return source(ctx, conn)
}

// firstArgOnly restricts a completion function to a command's first argument. Later arguments get no suggestions.
func firstArgOnly(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(cmd, args, prefix)
	}
}
