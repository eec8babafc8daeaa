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

// RecipeState is the state of one recipe on one node.
type RecipeState struct {
	Recipe inspection.RecipeRef
	Model  inspection.ModelRef // the model version that the recipe uses now
	Ready  bool
}

// RecipeStates returns the recipes of the other nodes, by node name. Nodes that do not answer are left out.
func (p *Peers) RecipeStates(ctx context.Context) map[string][]RecipeState {
	ctx, cancel := context.WithTimeout(ctx, recipesTimeout)
	defer cancel()
	all := map[string][]RecipeState{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, peer := range p.liveMembers() {
		wg.Go(func() {
			_ = inspection.CatchPanic(func() error {
				conn, err := p.conns.get(peer)
				if err != nil {
					return err
				}
				resp, err := assayv1.NewRecipeServiceClient(conn).ListRecipes(ctx, &assayv1.ListRecipesRequest{})
				if err != nil {
					return err
				}
				var states []RecipeState
				for _, m := range resp.GetRecipes() {
					states = append(
						states,
						RecipeState{proto.ToRecipeRef(m.GetRef()), proto.ToModelRef(m.GetModel()), m.GetReady()},
					)
				}
				mu.Lock()
				defer mu.Unlock()
				all[peer.Name] = states
				return nil
			})
		})
	}
	wg.Wait()
	return all
}

// Compare lists the ready recipes of each node, such as "board by pcb-pair@2", and the differences between the nodes.
func Compare(all map[string][]RecipeState) (ready map[string][]string, differences []string) {
	ready = map[string][]string{}
	for node, states := range all {
		for _, j := range states {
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
		differences = findDifferences(all)
	}
	return ready, differences
}

// findDifferences describes the recipes whose content, model or readiness differs between nodes. Their frames cannot
// be forwarded to every node.
func findDifferences(all map[string][]RecipeState) (differences []string) {
	recipes := map[string]map[string][]string{}
	models := map[string]map[string][]string{}
	notReady := map[string][]string{}
	add := func(to map[string]map[string][]string, recipe, what, node string) {
		if to[recipe] == nil {
			to[recipe] = map[string][]string{}
		}
		to[recipe][what] = append(to[recipe][what], node)
	}
	for _, node := range slices.Sorted(maps.Keys(all)) {
		for _, j := range all[node] {
			add(recipes, j.Recipe.Name, fmt.Sprintf("%.12s", j.Recipe.Digest), node)
			if j.Model.Name != "" { // empty while the model is loading
				add(
					models,
					j.Recipe.Name,
					fmt.Sprintf("%s@%s %.12s", j.Model.Name, cmp.Or(j.Model.Version, "?"), j.Model.Digest),
					node,
				)
			}
			if !j.Ready {
				notReady[j.Recipe.Name] = append(notReady[j.Recipe.Name], node)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(recipes)) {
		var without []string
		for _, node := range slices.Sorted(maps.Keys(all)) {
			if !slices.ContainsFunc(all[node], func(j RecipeState) bool {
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
					formatGroups(recipes[name]),
				),
			)
		}
		if len(models[name]) > 1 {
			differences = append(
				differences,
				fmt.Sprintf(
					"recipe %s is not judged by the same model everywhere: %s: activate the same version",
					name,
					formatGroups(models[name]),
				),
			)
		}
		if len(notReady[name]) > 0 {
			differences = append(
				differences,
				fmt.Sprintf(
					"recipe %s is not ready on %s: see 'assay recipes' there",
					name,
					strings.Join(notReady[name], ", "),
				),
			)
		}
	}
	return differences
}

// formatGroups formats a map from value to node names, such as "1 on a, b; 2 on c".
func formatGroups(by map[string][]string) string {
	var parts []string
	for _, what := range slices.Sorted(maps.Keys(by)) {
		parts = append(parts, what+" on "+strings.Join(by[what], ", "))
	}
	return strings.Join(parts, "; ")
}

// NodesWithoutVersion lists the other nodes that use a model but lack this version of it. Nodes that do not answer are
// left out.
func (p *Peers) NodesWithoutVersion(ctx context.Context, ref inspection.ModelRef) (nodes []string) {
	states := p.RecipeStates(ctx)
	ctx, cancel := context.WithTimeout(ctx, recipesTimeout)
	defer cancel()
	for _, peer := range p.liveMembers() {
		conn, err := p.conns.get(peer)
		if err != nil || !slices.ContainsFunc(states[peer.Name], func(j RecipeState) bool {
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
			nodes = append(nodes, peer.Name)
		}
	}
	return nodes
}
