package modelcmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// pushChunkBytes is how many bytes of a file go into one message.
const pushChunkBytes = 1 << 20

// activationTimeout is the time limit for slow model requests. The node may have to load the model, benchmark it and
// run it on a test set.
const activationTimeout = time.Hour

func pushCommand(a *cli.App) *cobra.Command {
	named := ""
	var s authorFlags
	cmd := &cobra.Command{
		Use:   "push folder",
		Short: "Add a model version to the plant",
		Long: "Upload a model version without activating it. The folder's path ends in NAME/VERSION, as in a model\n" +
			"repository. Versions are immutable: pushing the same files again has no effect, and different files\n" +
			"are rejected. The other nodes of a cluster fetch the version at once.\n\n" + cli.ExitStatusHelp,
		Example: "  assay models push my-models/scratch-net/2\n" +
			"  assay models push export/ --name scratch-net@3",
		Args: cli.Args(1, 1, "one folder"),
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}
			name := filepath.Base(filepath.Dir(dir))
			version := filepath.Base(dir)
			if named != "" {
				if name, version, err = splitNameVersion(named); err != nil {
					return err
				}
			}
			return push(cmd.Context(), a, dir, &assayv1.PushHeader{
				Name:    name,
				Version: version,
				By:      s.by,
				Reason:  s.reason,
			})
		},
	}
	cmd.Flags().StringVar(&named, "name", "", "name@version (default: from the folder's path)")
	s.register(cmd)
	return cmd
}

func push(ctx context.Context, a *cli.App, dir string, header *assayv1.PushHeader) error {
	name := header.GetName()
	version := header.GetVersion()
	at := filepath.Join(dir, models.ManifestFile)
	text, err := os.ReadFile(at)
	if err != nil {
		return fmt.Errorf("%s is not a model version folder: name one, such as my-models/scratch-net/2: %w", dir, err)
	}
	manifest, err := models.ParseManifest(at, text)
	if err != nil {
		return err
	}
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, activationTimeout)
	defer cancel()
	action := fmt.Sprintf("push model %s@%s", name, version)
	stream, err := assayv1.NewModelServiceClient(conn).PushModel(ctx)
	if err != nil {
		return a.WrapError(action, err)
	}
	send := func(m *assayv1.PushModelRequest) error { return stream.Send(m) }
	err = send(&assayv1.PushModelRequest{Message: &assayv1.PushModelRequest_Header{Header: header}})
	for _, file := range manifest.Files() {
		if err == nil {
			err = sendFile(dir, file, send)
		}
	}
	// Send returns io.EOF if the node has ended the stream. CloseAndRecv below then returns the real error.
	if err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("%s: %w", action, err)
	}
	resp, err := stream.CloseAndRecv()
	if err != nil {
		return a.WrapError(action, err)
	}
	if a.JSON {
		return a.PrintProto(resp)
	}
	how := "pushed"
	if resp.GetExisted() {
		how = "was there already"
	}
	_, err = fmt.Fprintf(
		a.Out,
		"%s %s: digest %s\nTo put it into production: assay recipes release %[1]s --reason TEXT\n",
		name+"@"+version,
		how,
		resp.GetModel().GetDigest(),
	)
	return err
}

// sendFile sends a file's name, size and digest, followed by its content. If the file changes after it was hashed, the
// node refuses it.
func sendFile(dir, name string, send func(*assayv1.PushModelRequest) error) error {
	f, err := os.Open(filepath.Join(dir, filepath.FromSlash(name)))
	if err != nil {
		return err
	}
	defer f.Close()
	sum := sha256.New()
	size, err := io.Copy(sum, f)
	if err != nil {
		return fmt.Errorf("read %s: %w", f.Name(), err)
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return fmt.Errorf("read %s: %w", f.Name(), err)
	}
	file := &assayv1.PushFile{
		Name:   name,
		Size:   size,
		Sha256: hex.EncodeToString(sum.Sum(nil)),
	}
	if err := send(&assayv1.PushModelRequest{Message: &assayv1.PushModelRequest_File{File: file}}); err != nil {
		return err
	}
	for {
		// Allocate a new buffer for each message, because gRPC may still use the old buffer after Send returns.
		chunk := make([]byte, pushChunkBytes)
		n, err := f.Read(chunk)
		if n > 0 {
			msg := &assayv1.PushModelRequest_Chunk{Chunk: chunk[:n]}
			if err := send(&assayv1.PushModelRequest{Message: msg}); err != nil {
				return err
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("read %s: %w", f.Name(), err)
		}
	}
}

// authorFlags are the flags of commands that change models. They say who makes the change and why.
type authorFlags struct {
	by, reason string
}

func (s *authorFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.by, "by", cli.CurrentUser(), "your name, for the audit log")
	cmd.Flags().StringVar(&s.reason, "reason", "", "reason, for the audit log")
}

func activateCommand(a *cli.App) *cobra.Command {
	var s authorFlags
	cmd := &cobra.Command{
		Use:   "activate name@version",
		Short: "Activate a version of a model that no recipe uses",
		Long: "Activate a model version for Triton clients, or for a recipe that you have yet to apply. The previous\n" +
			"version stays active until the new one has passed its golden set. To go back, activate the earlier one.\n\n" +
			"A model that a recipe uses goes live only through a release, so this command then just saves a draft.\n" +
			"See docs/how-to/release.md.\n\n" + cli.ExitStatusHelp,
		Example: "  assay models activate scratch-net@2 --reason \"trained on the new lot\"",
		Args:    cli.Args(1, 1, "name@version"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, _, err := splitNameVersion(args[0]); err != nil {
				return err
			}
			return activate(cmd.Context(), a, args[0], s)
		},
	}
	s.register(cmd)
	return cmd
}

// activate saves a model version as a draft, and releases that draft unless it affects a recipe.
func activate(ctx context.Context, a *cli.App, version string, s authorFlags) error {
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, activationTimeout)
	defer cancel()
	reason := cmp.Or(s.reason, "no reason was given")
	d, err := a.SaveDraft(
		ctx,
		conn,
		&assayv1.SaveDraftRequest{Models: []string{version}, By: s.by, Reason: reason},
		nil,
	)
	if err != nil {
		return err
	}
	drafts := assayv1.NewDraftServiceClient(conn)
	saved, err := drafts.GetDraft(ctx, &assayv1.GetDraftRequest{Id: d.GetId()})
	if err != nil {
		return a.WrapError("activate", err)
	}
	if users := proto.MapSlice(saved.GetEffects(), (*assayv1.DraftEffect).GetRecipe); len(users) > 0 {
		return fmt.Errorf("recipe %s uses this model, so %s is saved as draft %s: test it with 'assay replay %[3]s', "+
			"and run 'assay recipes release %[3]s --reason TEXT'", strings.Join(users, ", recipe "), version, d.GetId())
	}
	resp, err := drafts.ReleaseDraft(ctx, &assayv1.ReleaseDraftRequest{Id: d.GetId(), By: s.by, Reason: reason})
	if err != nil {
		return a.WrapError("activate", err)
	}
	if a.JSON {
		return a.PrintProto(resp)
	}
	fmt.Fprintf(a.Out, "%s is active\n", version)
	return a.PrintWarning(strings.Join(resp.GetWarnings(), "; "))
}

func removeCommand(a *cli.App) *cobra.Command {
	var s authorFlags
	cmd := &cobra.Command{
		Use:   "rm name@version",
		Short: "Remove a model version from all nodes",
		Long: "Remove a model version from all nodes. You cannot remove a version that is active, named by a\n" +
			"recipe, still judging frames, or built in.\n\n" +
			cli.ExitStatusHelp,
		Args: cli.Args(1, 1, "name@version"),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, version, err := splitNameVersion(args[0])
			if err != nil {
				return err
			}
			req := &assayv1.RemoveModelRequest{Name: name, Version: version, By: s.by, Reason: s.reason}
			return cli.Call(a, cmd, "remove", assayv1.NewModelServiceClient,
				func(ctx context.Context, c assayv1.ModelServiceClient) error {
					_, err := c.RemoveModel(ctx, req)
					return err
				})
		},
	}
	s.register(cmd)
	return cmd
}

// splitNameVersion splits "name@version". It returns a usage error if the name or the version is missing.
func splitNameVersion(s string) (name, version string, err error) {
	name, version, _ = strings.Cut(s, "@")
	if name == "" || version == "" {
		return "", "", fmt.Errorf("%w: %q: write name@version, such as pcb-pair@2", usage.Err, s)
	}
	return name, version, nil
}
