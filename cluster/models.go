package cluster

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	copyTimeout = 5 * time.Minute
	copyChunk   = 256 << 10
)

// Versions returns the versions of a model on each other node that answers, by node.
func (p *Peers) Versions(ctx context.Context, model string) map[string][]inspection.ModelRef {
	all := map[string][]inspection.ModelRef{}
	for _, member := range p.liveMembers() {
		conn, err := p.conns.get(member)
		if err != nil {
			continue
		}
		call, cancel := context.WithTimeout(ctx, recipesTimeout)
		resp, err := assayv1.NewModelServiceClient(conn).ListModels(call, &assayv1.ListModelsRequest{})
		cancel()
		if err != nil {
			continue
		}
		all[member.Name] = nil
		for _, m := range resp.GetModels() {
			if ref := proto.ToModelRef(m.GetRef()); ref.Name == model {
				all[member.Name] = append(all[member.Name], ref)
			}
		}
	}
	return all
}

// CopyModel sends a version's files, by path, to another node. It activates nothing. The error wraps ErrRefused.
func (p *Peers) CopyModel(ctx context.Context, node string, ref inspection.ModelRef, files map[string][]byte) error {
	if err := p.copyModel(ctx, node, ref, files); err != nil {
		return fmt.Errorf("%w: node %s did not take %s@%s: %s",
			inspection.ErrRefused, node, ref.Name, ref.Version, status.Convert(err).Message())
	}
	return nil
}

func (p *Peers) copyModel(ctx context.Context, node string, ref inspection.ModelRef, files map[string][]byte) error {
	members := p.liveMembers()
	i := slices.IndexFunc(members, func(m Member) bool { return m.Name == node })
	if i < 0 {
		return errors.New("it has left the cluster: try again")
	}
	conn, err := p.conns.get(members[i])
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	stream, err := assayv1.NewPeerServiceClient(conn).CopyModel(ctx)
	if err != nil {
		return err
	}
	header := &assayv1.PushHeader{Name: ref.Name, Version: ref.Version}
	messages := []*assayv1.PushModelRequest{{Message: &assayv1.PushModelRequest_Header{Header: header}}}
	for name, data := range files {
		file := &assayv1.PushFile{
			Name:   name,
			Size:   int64(len(data)),
			Sha256: fmt.Sprintf("%x", sha256.Sum256(data)),
		}
		messages = append(messages, &assayv1.PushModelRequest{Message: &assayv1.PushModelRequest_File{File: file}})
		for chunk := range slices.Chunk(data, copyChunk) {
			messages = append(
				messages,
				&assayv1.PushModelRequest{Message: &assayv1.PushModelRequest_Chunk{Chunk: chunk}},
			)
		}
	}
	for _, m := range messages {
		if err := stream.Send(m); errors.Is(err, io.EOF) {
			break // the response has the reason
		} else if err != nil {
			return err
		}
	}
	_, err = stream.CloseAndRecv()
	return err
}
