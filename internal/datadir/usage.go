package datadir

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// usageTTL is how long a measurement is reused. The page asks for a node's status every few seconds.
const usageTTL = time.Minute

// OtherFiles measures everything in a data directory except the images and the files of DatabaseBytes, for example the
// models. The images are too many to list, and the store knows their size. The zero value is ready for concurrent use.
type OtherFiles struct {
	mu       sync.Mutex
	bytes    int64
	measured time.Time
}

// Bytes returns the size of the other files in dir, which may be a minute old. A file that cannot be read counts as
// empty. If ctx ends first, Bytes returns the previous measurement.
func (o *OtherFiles) Bytes(ctx context.Context, dir string) int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.measured) < usageTTL {
		return o.bytes
	}
	skip := func(name string) bool {
		return name == ImagesDir || name == DatabaseFile || name == DatabaseFile+"-wal"
	}
	var total int64
	err := walk(ctx, dir, ".", skip, func(name string, _ error) error {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil {
			total += info.Size()
		}
		return nil
	})
	if err == nil {
		o.bytes = total
		o.measured = time.Now()
	}
	return o.bytes
}
