package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Judged is a recipe as one node has it.
type Judged struct {
	Recipe inspection.RecipeRef
	Model  inspection.ModelRef // by which it is judged now
	Ready  bool
}

// Judged asks the other nodes what they can judge. Who does not answer is not in it.
func (p *Peers) Judged(ctx context.Context) map[string][]Judged {
	ctx, end := context.WithTimeout(ctx, recipesTimeout)
	defer end()
	all := map[string][]Judged{}
	var mu sync.Mutex
	var asked sync.WaitGroup
	for _, o := range p.alive() {
		asked.Go(func() {
			_ = inspection.Guard(func() error {
				conn, err := p.conns.to(o)
				if err != nil {
					return err
				}
				resp, err := assayv1.NewRecipeServiceClient(conn).ListRecipes(ctx, &assayv1.ListRecipesRequest{})
				if err != nil {
					return err
				}
				var has []Judged
				for _, m := range resp.GetRecipes() {
					has = append(
						has,
						Judged{proto.ToRecipeRef(m.GetRef()), proto.ToModelRef(m.GetModel()), m.GetReady()},
					)
				}
				mu.Lock()
				defer mu.Unlock()
				all[o.Name] = has
				return nil
			})
		})
	}
	asked.Wait()
	return all
}

// Compare says what each node can judge, such as "board by pcb-pair@2", and in what they differ.
func Compare(all map[string][]Judged) (ready map[string][]string, differences []string) {
	ready = map[string][]string{}
	for node, has := range all {
		for _, j := range has {
			if j.Ready {
				ready[node] = append(
					ready[node],
					fmt.Sprintf("%s by %s@%s", j.Recipe.Name, j.Model.Name, j.Model.Version),
				)
			}
		}
		slices.Sort(ready[node])
	}
	if len(all) > 1 {
		differences = differ(all)
	}
	return ready, differences
}

// differ says which recipes are not the same, or not judged by the same model, on all nodes. Frames of these are not
// shared by all.
func differ(all map[string][]Judged) (differences []string) {
	recipes := map[string]map[string][]string{}
	models := map[string]map[string][]string{}
	waits := map[string][]string{}
	add := func(to map[string]map[string][]string, recipe, what, node string) {
		if to[recipe] == nil {
			to[recipe] = map[string][]string{}
		}
		to[recipe][what] = append(to[recipe][what], node)
	}
	for _, node := range slices.Sorted(maps.Keys(all)) {
		for _, j := range all[node] {
			add(recipes, j.Recipe.Name, fmt.Sprintf("%.12s", j.Recipe.Digest), node)
			if j.Model.Name != "" { // else it is still being loaded
				add(
					models,
					j.Recipe.Name,
					fmt.Sprintf("%s@%s %.12s", j.Model.Name, cmp.Or(j.Model.Version, "?"), j.Model.Digest),
					node,
				)
			}
			if !j.Ready {
				waits[j.Recipe.Name] = append(waits[j.Recipe.Name], node)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(recipes)) {
		var without []string
		for _, node := range slices.Sorted(maps.Keys(all)) {
			if !slices.ContainsFunc(all[node], func(j Judged) bool {
				return j.Recipe.Name == name
			}) {
				without = append(without, node)
			}
		}
		if len(without) > 0 {
			differences = append(
				differences,
				fmt.Sprintf("recipe %s is not on %s: bring its files there", name, strings.Join(without, ", ")),
			)
		}
		if len(recipes[name]) > 1 {
			differences = append(
				differences,
				fmt.Sprintf(
					"recipe %s is not the same everywhere: %s: bring the same files to every node",
					name,
					groups(recipes[name]),
				),
			)
		}
		if len(models[name]) > 1 {
			differences = append(
				differences,
				fmt.Sprintf(
					"recipe %s is not judged by the same model everywhere: %s: activate the same version",
					name,
					groups(models[name]),
				),
			)
		}
		if len(waits[name]) > 0 {
			differences = append(
				differences,
				fmt.Sprintf(
					"recipe %s is not ready on %s: see 'assay recipes' there",
					name,
					strings.Join(waits[name], ", "),
				),
			)
		}
	}
	return differences
}

// groups writes which nodes have what.
func groups(by map[string][]string) string {
	var parts []string
	for _, what := range slices.Sorted(maps.Keys(by)) {
		parts = append(parts, what+" on "+strings.Join(by[what], ", "))
	}
	return strings.Join(parts, "; ")
}

// Lacking names the other nodes that judge by a model and do not have this version of it. Who does not answer is not
// named.
func (p *Peers) Lacking(ctx context.Context, ref inspection.ModelRef) (nodes []string) {
	judged := p.Judged(ctx)
	ctx, end := context.WithTimeout(ctx, recipesTimeout)
	defer end()
	for _, o := range p.alive() {
		conn, err := p.conns.to(o)
		if err != nil || !slices.ContainsFunc(judged[o.Name], func(j Judged) bool {
			return j.Model.Name == ref.Name
		}) {
			continue
		}
		resp, err := assayv1.NewModelServiceClient(conn).ListModels(ctx, &assayv1.ListModelsRequest{})
		if err == nil &&
			!slices.ContainsFunc(
				resp.GetModels(),
				func(m *assayv1.Model) bool {
					return proto.ToModelRef(m.GetRef()) == ref
				},
			) {
			nodes = append(nodes, o.Name)
		}
	}
	return nodes
}
