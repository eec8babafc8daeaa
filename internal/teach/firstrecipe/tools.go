package firstrecipe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Asker runs a recipe with one region on the first good image, and returns what the region's tool proposes for it. The
// result has either a proposal or a refusal.
type Asker func(ctx context.Context, recipe string) (*assayv1.RegionSketch, error)

// proposeTool returns the keys of a tool without a model, and fills in out.Questions and out.Refusal. After a refusal,
// the keys are those of the card's first start, which a person can complete by hand.
func (c Card) proposeTool(ctx context.Context, req Request, out *Recipe) (string, error) {
	if req.Ask == nil {
		return "", errors.New("a tool cannot make a proposal without an image")
	}
	var unchanged string
	for i, start := range c.starts {
		if c.Name == Print {
			start = strings.TrimSuffix(start, "}") + fmt.Sprintf(", model: %q}", req.Model)
		}
		if i == 0 {
			unchanged = start + "\n"
		}
		trial := fmt.Sprintf("name: proposal\nbudget: 1m\nimage: {size: %s}\n%s%s",
			formatSize(req.Sizes[0]), req.scaleLine(), req.regionsAndTools(check{c.Name, start + "\n"}))
		sketch, err := req.Ask(ctx, trial)
		if err != nil {
			return "", err
		}
		isOpen := func(q *assayv1.ProposalQuestion) bool { return q.GetChosen() == "" }
		needsAnswer := slices.ContainsFunc(sketch.GetQuestions(), isOpen)
		if i == 0 || needsAnswer || sketch.GetProposal() != "" {
			out.Questions = sketch.GetQuestions()
			out.Refusal = sketch.GetRefusal()
		}
		if needsAnswer {
			break
		}
		if sketch.GetProposal() != "" {
			return patched(start, sketch.GetProposal())
		}
	}
	return unchanged, nil
}

// patched applies a proposal to the settings below a tool's only key. It keeps the order of the settings.
func patched(tool, proposal string) (string, error) {
	var document, patch yaml.Node
	if err := errors.Join(
		yaml.Unmarshal([]byte(tool), &document),
		yaml.Unmarshal([]byte(proposal), &patch),
	); err != nil {
		return "", fmt.Errorf("read a tool's proposal: %w", err)
	}
	merge(document.Content[0].Content[1], patch.Content[0])
	text, err := yaml.Marshal(&document)
	return string(text), err
}

// merge applies a JSON merge patch (RFC 7396) to a mapping.
func merge(mapping, patch *yaml.Node) {
	for pair := range slices.Chunk(patch.Content, 2) {
		key, value := pair[0], pair[1]
		key.Style = 0 // A key needs none of JSON's quotes.
		at := 0
		for at < len(mapping.Content) && mapping.Content[at].Value != key.Value {
			at += 2
		}
		if at == len(mapping.Content) {
			mapping.Content = append(mapping.Content, key, &yaml.Node{})
		}
		switch old := mapping.Content[at+1]; {
		case value.Tag == "!!null":
			mapping.Content = slices.Delete(mapping.Content, at, at+2)
		case value.Kind != yaml.MappingNode:
			*old = *value
		case old.Kind != yaml.MappingNode:
			*old = yaml.Node{Kind: yaml.MappingNode}
			merge(old, value)
		default:
			merge(old, value)
		}
	}
}
