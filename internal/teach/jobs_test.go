package teach

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/assay-vision/assay/inspection"
)

func TestAJobOutlivesItsRequestAndRunsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var js jobs
		runs := 0
		region := "left"
		finish := make(chan struct{})
		answers := make(chan error, 2)
		send := func(req Request) {
			connection, disconnect := context.WithCancel(t.Context())
			go func() {
				ctx := req.Context(connection)
				_, err := js.do(ctx, req, region, func(ctx context.Context) (Taught, error) {
					runs++
					select {
					case <-finish:
					case <-ctx.Done():
					}
					return Taught{}, ctx.Err()
				})
				answers <- err
			}()
			synctest.Wait()
			disconnect()
			synctest.Wait()
		}
		want := func(step string, wantErr error, wantRuns int) {
			t.Helper()
			if err := <-answers; !errors.Is(err, wantErr) || runs != wantRuns {
				t.Errorf("%s: got %v after %d runs, want %v after %d", step, err, runs, wantErr, wantRuns)
			}
		}
		send(Request{Name: "lid"})
		want("without a job", context.Canceled, 1)

		req := Request{Name: "lid", Job: "a"}
		req.DryRun = true
		send(req)
		js.cancel("lid", "a")
		want("stopped", inspection.ErrRefused, 2)

		send(req)
		send(req)
		js.cancel("lid", "another")
		close(finish)
		want("tried again", nil, 3)
		want("joined", nil, 3)
		send(req)
		want("repeated after its end", nil, 3)

		send(Request{Name: "lid", Job: "a"})
		want("taught with the key of the dry run", nil, 4)

		for i, image := range []string{"one image", "another image"} {
			req.items = []inspection.TestItem{{ID: image}}
			send(req)
			want("the same key with "+image, nil, 5+i)
		}
		req.items[0].Kind = inspection.TestDefect
		send(req)
		want("the same key with another label", nil, 7)
		region = "right"
		send(req)
		want("the same key with another region", nil, 8)
		send(req)
		want("repeated", nil, 8)
	})
}
