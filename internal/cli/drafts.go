package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/grpc"

	_ "github.com/assay-vision/assay/inference/tools"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// templateChunk is the maximum number of bytes of a template image in one gRPC message.
const templateChunk = 1 << 20

// OverrideHelp describes the flag --override.
const OverrideHelp = "release even if a confirmed defect would pass, or (admins only) the release rule is " +
	"not met; the audit log records this"

// ErrNoDraft means that a command-line argument does not name a draft, which is a recipe or model change that is not
// yet active.
var ErrNoDraft = errors.New("it is neither the id of a draft, nor a recipe file, nor MODEL@VERSION")

// RecipeMessages splits a recipe into gRPC messages for upload. The first message contains the YAML, and the others
// contain chunks of the template images.
func RecipeMessages(r *inspection.Recipe, text []byte) []*assayv1.ApplyRecipeRequest {
	messages := []*assayv1.ApplyRecipeRequest{{Yaml: string(text)}}
	for _, t := range recipe.Templates(r) {
		for chunk := range slices.Chunk(t.Data, templateChunk) {
			file := &assayv1.TemplateFile{
				Name:   filepath.Base(t.Path),
				Sha256: t.Digest,
				Data:   chunk,
			}
			messages = append(messages, &assayv1.ApplyRecipeRequest{Templates: []*assayv1.TemplateFile{file}})
		}
	}
	return messages
}

// SaveDraft uploads a draft, which is a change that is not yet active. The message `head` gives the draft's models,
// author and reason. Build `recipes` with RecipeMessages.
func (a *App) SaveDraft(
	ctx context.Context,
	conn grpc.ClientConnInterface,
	head *assayv1.SaveDraftRequest,
	recipes []*assayv1.ApplyRecipeRequest,
) (*assayv1.Draft, error) {
	stream, err := assayv1.NewDraftServiceClient(conn).SaveDraft(ctx)
	if err != nil {
		return nil, a.WrapError("save the draft", err)
	}
	err = stream.Send(head)
	for _, m := range recipes {
		if err == nil {
			err = stream.Send(&assayv1.SaveDraftRequest{Recipes: []*assayv1.ApplyRecipeRequest{m}})
		}
	}
	var resp *assayv1.SaveDraftResponse
	if err == nil || errors.Is(err, io.EOF) { // after EOF, CloseAndRecv returns the real error
		resp, err = stream.CloseAndRecv()
	}
	if err != nil {
		return nil, a.WrapError("save the draft", err)
	}
	return resp.GetDraft(), nil
}

// ResolveDraft turns a command-line argument into the ID of a draft. If arg is already an ID, it is returned unchanged.
// If arg is a recipe file or MODEL@VERSION, a new draft is saved on the node. For anything else, the error wraps
// ErrNoDraft.
func (a *App) ResolveDraft(ctx context.Context, conn grpc.ClientConnInterface, arg, by, reason string) (string, error) {
	head := &assayv1.SaveDraftRequest{By: by, Reason: reason}
	var recipes []*assayv1.ApplyRecipeRequest
	info, err := os.Stat(arg)
	switch ext := filepath.Ext(arg); {
	case draft.IsID(arg):
		return arg, nil
	case err == nil && info.Mode().IsRegular(), ext == ".yaml", ext == ".yml":
		r, text, err := LoadRecipe(arg)
		if err != nil {
			return "", err
		}
		recipes = RecipeMessages(r, text)
	case strings.Contains(arg, "@"):
		head.Models = []string{arg}
	default:
		return "", fmt.Errorf("%.80q: %w: see 'assay drafts'", arg, ErrNoDraft)
	}
	d, err := a.SaveDraft(ctx, conn, head, recipes)
	return d.GetId(), err
}
