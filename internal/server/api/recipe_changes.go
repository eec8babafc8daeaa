package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// templateChunk is the maximum number of bytes of a template image in one gRPC message.
const templateChunk = 1 << 20

// RecipeChanges reads and creates recipe revisions.
//
// The methods that change a recipe return the new revision once this node is using it. If there is nothing to change,
// they return changed == false. Their errors are:
//   - ErrStale if the change is not based on the active revision
//   - ErrRefused if the recipe cannot judge frames
//   - ErrInvalid if validation fails
type RecipeChanges interface {
	// RecipeHistory returns a recipe's revisions, oldest first, or ErrUnknownRecipe. An empty name selects all recipes.
	RecipeHistory(name string) ([]inspection.ConfigRevision, error)
	// Revision returns one revision of a recipe, unparsed. Number 0 selects the active revision. The error is
	// ErrNotFound or ErrUnknownRecipe if the revision does not exist, or merely records that the recipe was withdrawn.
	Revision(ctx context.Context, name string, number int) (inspection.ConfigRevision, error)
	// ApplyRecipe saves new content as a revision.
	ApplyRecipe(
		ctx context.Context,
		c inspection.RecipeChange,
	) (active inspection.ConfigRevision, changed bool, err error)
	// RetireRecipe creates a revision that withdraws the recipe from all nodes. It returns ErrRefused if the recipe is
	// in use, unless force is set.
	RetireRecipe(
		ctx context.Context,
		r inspection.RecipeRequest,
		force bool,
	) (active inspection.ConfigRevision, changed bool, err error)
}

// ListAllRecipeRevisions implements assayv1.RecipeServiceServer.
func (s *RecipeService) ListAllRecipeRevisions(
	_ context.Context,
	_ *assayv1.ListAllRecipeRevisionsRequest,
) (*assayv1.ListRecipeRevisionsResponse, error) {
	history, err := s.Catalog.RecipeHistory("")
	return &assayv1.ListRecipeRevisionsResponse{Revisions: proto.FromHistory(history)}, err
}

// ExportRecipe implements assayv1.RecipeServiceServer.
func (s *RecipeService) ExportRecipe(
	r *assayv1.ExportRecipeRequest,
	stream grpc.ServerStreamingServer[assayv1.ExportRecipeResponse],
) error {
	ctx := stream.Context()
	if err := validateRevision(r.GetName(), int(r.GetRevision())); err != nil {
		return s.Errors.Status(ctx, "ExportRecipe", err)
	}
	rev, err := s.Catalog.Revision(ctx, r.GetName(), int(r.GetRevision()))
	if err != nil {
		return s.Errors.Status(ctx, "ExportRecipe", err)
	}
	first := &assayv1.ExportRecipeResponse{Revision: proto.FromRevision(rev), Yaml: string(rev.Body)}
	if err := stream.Send(first); err != nil {
		return err
	}
	for _, a := range rev.Attachments {
		t, err := s.Catalog.Template(ctx, rev.Name, rev.Number, a.Key)
		if err != nil {
			return s.Errors.Status(ctx, "ExportRecipe", err)
		}
		for chunk := range slices.Chunk(t.Data, templateChunk) {
			file := FromAttachment(a)
			file.Data = chunk
			if err := stream.Send(&assayv1.ExportRecipeResponse{Template: file}); err != nil {
				return err
			}
		}
	}
	return nil
}

// FromAttachment converts a template's name and digest to an API message, without the image data.
func FromAttachment(a inspection.Attachment) *assayv1.TemplateFile {
	return &assayv1.TemplateFile{Name: path.Base(a.Path), Sha256: a.Digest}
}

// ApplyRecipe implements assayv1.RecipeServiceServer.
func (s *RecipeService) ApplyRecipe(
	stream grpc.ClientStreamingServer[assayv1.ApplyRecipeRequest, assayv1.ApplyRecipeResponse],
) error {
	ctx := stream.Context()
	var upload RecipeUpload
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if err := upload.Add(m); err != nil {
			return s.Errors.Status(ctx, "ApplyRecipe", err)
		}
	}
	resp, err := s.apply(ctx, upload.RecipeChange)
	if err != nil {
		return s.Errors.Status(ctx, "ApplyRecipe", err)
	}
	return stream.SendAndClose(resp)
}

// handleApply is the HTTP form of ApplyRecipe, which takes a single message instead of a stream.
func (s *RecipeService) handleApply(w http.ResponseWriter, r *http.Request) (*assayv1.ApplyRecipeResponse, error) {
	body := &assayv1.ApplyRecipeRequest{}
	if err := httpjson.ReadBody(w, r, body); err != nil {
		return nil, err
	}
	var upload RecipeUpload
	if err := upload.Add(body); err != nil {
		return nil, err
	}
	return s.apply(r.Context(), upload.RecipeChange)
}

// RecipeUpload assembles a recipe change from the messages of an ApplyRecipe stream.
type RecipeUpload struct {
	inspection.RecipeChange
	Bytes int // total size of the templates
}

// Add merges the stream's next message into the upload. Any error wraps ErrInvalid.
func (u *RecipeUpload) Add(m *assayv1.ApplyRecipeRequest) error {
	if (m.GetYaml() == "") == (u.YAML == nil) {
		return fmt.Errorf("%w: yaml must be set in the first message, and only there", inspection.ErrInvalid)
	}
	if u.YAML == nil {
		u.YAML = []byte(m.GetYaml())
		u.Base = int(m.GetBase())
		u.By = m.GetBy()
		u.Reason = m.GetReason()
		u.Override = m.GetOverride()
	}
	for _, file := range m.GetTemplates() {
		if n := len(u.Templates); n == 0 || u.Templates[n-1].Path != file.GetName() {
			t, err := recipe.NewTemplate(file.GetName())
			if err != nil {
				return err
			}
			t.Digest = file.GetSha256()
			u.Templates = append(u.Templates, t)
		}
		t := &u.Templates[len(u.Templates)-1]
		t.Data = append(t.Data, file.GetData()...)
		u.Bytes += len(file.GetData()) + len(file.GetName()) + len(file.GetSha256())
		if err := recipe.CheckTemplateSizes(len(u.Templates), len(t.Data), u.Bytes); err != nil {
			return err
		}
	}
	return nil
}

func (s *RecipeService) apply(ctx context.Context, c inspection.RecipeChange) (*assayv1.ApplyRecipeResponse, error) {
	c.By = AuthorName(ctx, c.By)
	if err := ValidateAuthor(c.By, c.Reason); err != nil {
		return nil, err
	}
	return AbortOnDrain(ctx, s.Drain, func(ctx context.Context) (*assayv1.ApplyRecipeResponse, error) {
		resp := &assayv1.ApplyRecipeResponse{}
		c.OnNotes = func(notes []inspection.Problem) { resp.Notes = proto.MapSlice(notes, proto.FromProblem) }
		active, changed, err := s.Catalog.ApplyRecipe(ctx, c)
		resp.Revision = s.Behind.revision(ctx, active)
		resp.Changed = changed
		return resp, err
	})
}

// ValidateChange checks the author and the reason of a revision.
func ValidateChange(by, reason string) error {
	if strings.TrimSpace(reason) == "" {
		return fmt.Errorf("%w: reason is empty: say why the change is made", inspection.ErrInvalid)
	}
	return ValidateAuthor(by, reason)
}

// RetireRecipe implements assayv1.RecipeServiceServer.
func (s *RecipeService) RetireRecipe(
	ctx context.Context,
	m *assayv1.RetireRecipeRequest,
) (*assayv1.RetireRecipeResponse, error) {
	r := inspection.RecipeRequest{
		Name:   m.GetName(),
		Base:   int(m.GetBase()),
		By:     AuthorName(ctx, m.GetBy()),
		Reason: m.GetReason(),
	}
	if r.Base < 1 {
		return nil, fmt.Errorf("%w: base is %d: give the number of the active revision", inspection.ErrInvalid, r.Base)
	}
	if err := errors.Join(ValidateName(r.Name, ""), ValidateAuthor(r.By, r.Reason)); err != nil {
		return nil, err
	}
	active, changed, err := s.Catalog.RetireRecipe(ctx, r, m.GetForce())
	return &assayv1.RetireRecipeResponse{Revision: s.Behind.revision(ctx, active), Changed: changed}, err
}
