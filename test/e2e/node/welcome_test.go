package node_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// A camera that waits for the node while it starts is greeted when the recipes are known, however long that takes.
func TestTheFirstWelcomeKnowsTheRecipes(t *testing.T) {
	dir := t.TempDir()
	cfg := config.Default()
	cfg.Node.DataDir = filepath.Join(dir, "data")
	cfg.Recipes.Dir = filepath.Join(dir, "recipes")
	cfg.Listen.GRPC = "127.0.0.1:0"
	cfg.Listen.HTTP = "127.0.0.1:0"
	if err := os.Mkdir(cfg.Recipes.Dir, 0o750); err != nil {
		t.Fatal(err)
	}
	text := "name: x\nmodel: m\nclasses: {\"*\": {reject_at: 0.5}}\nbudget: 1s\n"
	if err := os.WriteFile(filepath.Join(cfg.Recipes.Dir, "x.yaml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	// The first scan is paused where it logs the recipe's file, before the catalog knows the recipe.
	scanning := make(chan struct{})
	resume := make(chan struct{})
	pause := sync.OnceFunc(func() {
		close(scanning)
		<-resume
	})
	log := slog.New(
		slog.NewTextHandler(t.Output(), &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == "file" && filepath.Base(a.Value.String()) == "x.yaml" {
				pause()
			}
			return a
		}}),
	)
	n, err := node.New(t.Context(), cfg, "test", log)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- errors.Join(n.Run(ctx), n.Close(context.Background())) }()
	<-scanning

	conn, err := grpc.NewClient(n.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	type greeting struct {
		welcome *assayv1.Welcome
		err     error
	}
	greeted := make(chan greeting, 1)
	go func() {
		rpc, err := assayv1.NewInspectionServiceClient(conn).Inspect(ctx, grpc.WaitForReady(true))
		if err != nil {
			greeted <- greeting{err: err}
			return
		}
		hello := &assayv1.Hello{
			Line:    "l",
			Station: "s",
			Camera:  "c",
			Session: "01JNQ3E5Z9A0B1C2D3E4F5G6H7",
			Recipe:  "x",
		}
		if err := rpc.Send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: hello}}); err != nil {
			greeted <- greeting{err: err}
			return
		}
		m, err := rpc.Recv()
		greeted <- greeting{m.GetWelcome(), err}
	}()
	select {
	case g := <-greeted:
		t.Errorf("while the recipes are read: %v, %v; want no answer", g.welcome, g.err)
		close(resume)
	case <-time.After(200 * time.Millisecond): // only a node that greets too early is that quick
		close(resume)
		g := <-greeted
		if g.err != nil || len(g.welcome.GetRecipes()) != 1 || g.welcome.GetRecipes()[0].GetName() != "x" {
			t.Errorf("the welcome is %v, %v; want one with recipe x", g.welcome, g.err)
		}
	}
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
