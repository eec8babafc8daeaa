package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/assay-vision/assay/internal/cli/usage"
)

// printNextSteps prints the commands that the user must run to inspect parts with the recipe named `product`. The map
// has the new version of each model that was taught. Set `together` if the recipe that a node may have does not suit
// the new versions, so that both must change in one step.
func (t teachFlags) printNextSteps(out io.Writer, product string, versions map[string]int, together bool) {
	assay := usage.Sibling(os.Args[0], "assay")
	file := cmp.Or(t.recipe, t.recipeFile())
	if t.recipe != "" || versions[t.name] == 1 {
		fmt.Fprintf(out, "\nNext, start a node:\n  %s --set models.dir=%s --set recipes.dir=%s\n",
			usage.ShellPath(os.Args[0]), usage.ShellPath(t.models), usage.ShellPath(filepath.Dir(file)))
		fmt.Fprintf(out, "and, when it says that the recipe is active, show it new parts from another terminal:\n"+
			"  %s stream --recipe %s new-images/\n", assay, product)
	}
	// The recipe comes last, because a node refuses a recipe whose models it cannot run.
	fmt.Fprintln(out, "\nIf a node is already running, send it the model and the recipe:")
	var withModels string
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		version := strconv.Itoa(versions[name])
		fmt.Fprintf(out, "  %s models push %s\n", assay, usage.ShellPath(filepath.Join(t.models, name, version)))
		if together {
			withModels += " --model " + name + "@" + version
		} else {
			fmt.Fprintf(out, "  %s models activate %s@%s --reason taught\n", assay, name, version)
		}
	}
	fmt.Fprintf(out, "  %s recipes apply %s%s --reason taught\n", assay, usage.ShellPath(file), withModels)
	const refusal = "If the recipe on the node has changed separately, the node refuses the last command."
	if together {
		fmt.Fprintf(out, "%s\nTo discard those changes, add --base with the revision from: %s recipes history %s\n",
			refusal, assay, product)
	} else if t.recipe == "" && versions[t.name] > 1 {
		fmt.Fprintln(out, refusal+"\nThe node then keeps its own recipe, and the new model is active all the same.")
	}
}

// learnCommand returns the start of a command that adds image files to the model, and reads them as teaching did.
func (t teachFlags) learnCommand() string {
	command := usage.ShellPath(os.Args[0]) + " learn " + t.name
	if t.levels != "" {
		command += " --levels " + t.levels
	}
	return command
}
