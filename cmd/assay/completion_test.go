package main

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/cli/completion"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type fakeNode struct {
	assayv1.UnimplementedModelServiceServer
	assayv1.UnimplementedRecipeServiceServer
}

func (fakeNode) ListModels(context.Context, *assayv1.ListModelsRequest) (*assayv1.ListModelsResponse, error) {
	return &assayv1.ListModelsResponse{Models: []*assayv1.Model{
		{Ref: &assayv1.ModelRef{Name: "net", Version: "1"}}, {Ref: &assayv1.ModelRef{Name: "net", Version: "2"}},
	}}, nil
}

func (fakeNode) ListRecipes(context.Context, *assayv1.ListRecipesRequest) (*assayv1.ListRecipesResponse, error) {
	return &assayv1.ListRecipesResponse{Recipes: []*assayv1.Recipe{
		{Ref: &assayv1.RecipeRef{Name: "bottle"}}, {Ref: &assayv1.RecipeRef{Name: "cap"}},
	}}, nil
}

func TestCompletionListsNamesOrNothing(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	timeout := completion.DefaultTimeout
	expect := func(line, want string) {
		t.Helper()
		var out strings.Builder
		root := newRoot(timeout)
		root.SetOut(&out)
		root.SetErr(io.Discard)
		root.SetArgs(append([]string{"__complete", "--addr=" + listener.Addr().String()}, strings.Split(line, " ")...))
		if err := root.ExecuteContext(t.Context()); err != nil || out.String() != want+":4\n" {
			t.Errorf("%q: got %q, %v; want %q", line, out.String(), err, want)
		}
	}
	// Expect no completions yet, because the port accepts connections but no server answers.
	expect("recipes export ", "")

	timeout = time.Minute // Use a generous timeout from here on, in case the machine is busy.
	server := grpc.NewServer()
	assayv1.RegisterModelServiceServer(server, fakeNode{})
	assayv1.RegisterRecipeServiceServer(server, fakeNode{})
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()
	expect("recipes export ", "bottle\ncap\n")
	expect("recipes b", "bottle\n")
	expect("recipes cap ", "")
	expect("stream --recipe b", "bottle\n")
	expect("models activate ", "net@1\nnet@2\n")
	expect("models profile n", "net\nnet@1\nnet@2\n")
	expect("results --model-version ", "1\n2\n")
}
