package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// stallTimeout aborts a transfer that makes no progress. There is no limit on the total transfer time.
	stallTimeout = 10 * time.Second
	// memberCheck is how often a pending call checks whether its target node has left the cluster.
	memberCheck = 500 * time.Millisecond
)

var (
	errLeft    = errors.New("it has left the cluster")
	errStalled = fmt.Errorf("no data arrived for %v", stallTimeout)
)

// Nodes returns the names of the other running nodes, sorted.
func (p *Peers) Nodes() (names []string) {
	for _, m := range p.liveMembers() {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return names
}

func (p *Peers) peerService(node string) (assayv1.PeerServiceClient, error) {
	members := p.liveMembers()
	i := slices.IndexFunc(members, func(m Member) bool { return m.Name == node })
	if i < 0 {
		return nil, errLeft
	}
	conn, err := p.conns.get(members[i])
	if err != nil {
		return nil, err
	}
	return assayv1.NewPeerServiceClient(conn), nil
}

// FetchModelFile downloads one file of a model from another node. The digest identifies the model version. The download
// fails if it exceeds `size` bytes, and the caller must verify the content.
//
// Error messages are meant to follow the node's name, for example "it does not have the version".
func (p *Peers) FetchModelFile(ctx context.Context, node, digest, name string, size int64) ([]byte, error) {
	client, err := p.peerService(node)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(stallTimeout, func() { cancel(errStalled) })
	defer stall.Stop()
	var data []byte
	stream, err := client.FetchModelFile(ctx, &assayv1.FetchModelFileRequest{Digest: digest, Name: name})
	for err == nil {
		var resp *assayv1.FetchModelFileResponse
		resp, err = stream.Recv()
		stall.Reset(stallTimeout)
		if data = append(data, resp.GetChunk()...); int64(len(data)) > size {
			return nil, fmt.Errorf("its %s is damaged", name)
		}
	}
	switch {
	case errors.Is(err, io.EOF):
		return data, nil
	case status.Code(err) == codes.NotFound:
		return nil, errors.New("it does not have the version")
	case status.Code(err) == codes.FailedPrecondition:
		return nil, fmt.Errorf("its %s is damaged", name)
	case len(data) > 0:
		return nil, fmt.Errorf("the transfer of %s broke off after %d of %d bytes (%s)",
			name, len(data), size, callFailure(ctx, err))
	}
	return nil, fmt.Errorf("it does not answer (%s)", callFailure(ctx, err))
}

func callFailure(ctx context.Context, err error) string {
	if cause := context.Cause(ctx); cause != nil {
		return cause.Error()
	}
	return status.Convert(err).Message()
}

// WarmModel asks the other running nodes to fetch, load and warm up a model version before it goes into use. It waits
// until they finish or ctx is done. The argument `recipe` names the recipe whose change needs the version, and is empty
// if the version itself is being activated.
//
// It returns the errors by node name. An error that wraps inspection.ErrRefused means that the node cannot load the
// version, so switching to it would break working recipes there.
func (p *Peers) WarmModel(ctx context.Context, ref inspection.ModelRef, recipe string) map[string]error {
	req := &assayv1.WarmModelRequest{Model: proto.FromModelRef(ref), Recipe: recipe}
	failed := map[string]error{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, node := range p.Nodes() {
		wg.Go(func() {
			err := inspection.CatchPanic(func() error {
				return p.warmModel(ctx, node, req)
			})
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[node] = err
			}
		})
	}
	wg.Wait()
	return failed
}

func (p *Peers) warmModel(ctx context.Context, node string, req *assayv1.WarmModelRequest) error {
	client, err := p.peerService(node)
	if err != nil {
		return err
	}
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	// Cancel the call if the node leaves the cluster. If the node's PC loses power, the connection stays open and the
	// call would hang.
	watcher.Go(func() {
		for syncutil.Sleep(ctx, memberCheck) {
			if !slices.Contains(p.Nodes(), node) {
				cancel(errLeft)
			}
		}
	})
	_, err = client.WarmModel(ctx, req)
	switch {
	case err == nil:
		return nil
	case status.Code(err) == codes.FailedPrecondition:
		return refusalError(status.Convert(err).Message())
	}
	return errors.New(callFailure(ctx, err))
}

// KeepRecipes tells a node that this node's lines depend on it for the named recipes, so that it loads them and keeps
// them loaded for half a minute.
func (p *Peers) KeepRecipes(ctx context.Context, node string, recipes []string) error {
	client, err := p.peerService(node)
	if err != nil {
		return err
	}
	_, err = client.KeepRecipes(ctx, &assayv1.KeepRecipesRequest{Recipes: recipes})
	return err
}

// refusalError is an ErrRefused from another node, with that node's error message.
type refusalError string

func (e refusalError) Error() string { return string(e) }

func (refusalError) Unwrap() error { return inspection.ErrRefused }
