package cluster

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
)

// pages merges the pages of all nodes into one, in the order of inspection.Place.
type pages[T any] struct {
	limit     int // 0: DefaultLimit
	ascending bool
	place     func(T) inspection.Place

	mu      sync.Mutex
	items   []T
	more    bool     // there is a next page
	missing []string // nodes that did not answer
}

// gather asks this node and all others at once. The error is this node's.
func (p *pages[T]) gather(ctx context.Context, r *Results, own func() ([]T, bool, error), theirs func(ctx context.Context, conn *grpc.ClientConn) ([]T, bool, error)) error {
	add := func(items []T, more bool) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.items, p.more = append(p.items, items...), p.more || more
	}
	failed := make(chan error, 1)
	go func() {
		failed <- inspection.Guard(func() error {
			items, more, err := own()
			add(items, more)
			return err
		})
	}()
	p.missing = r.ask(ctx, func(ctx context.Context, _ Member, conn *grpc.ClientConn) error {
		items, more, err := theirs(ctx, conn)
		if err == nil {
			add(items, more)
		}
		return err
	})
	if err := <-failed; err != nil {
		return err
	}
	slices.SortFunc(p.items, func(one, other T) int {
		a, b := p.place(one), p.place(other)
		order := cmp.Or(a.Received.Compare(b.Received), strings.Compare(a.Node, b.Node), cmp.Compare(a.Number, b.Number))
		if p.ascending {
			return order
		}
		return -order
	})
	if limit := cmp.Or(p.limit, inspection.DefaultLimit); len(p.items) > limit {
		p.items, p.more = p.items[:limit], true
	}
	p.more = p.more && len(p.items) > 0
	return nil
}

// last is where the page ends.
func (p *pages[T]) last() inspection.Place { return p.place(p.items[len(p.items)-1]) }
