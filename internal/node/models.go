package node

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/bucket"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/plant/catalog/registry"
	"github.com/assay-vision/assay/internal/scratch"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
)

// openModels opens the node's model store. It also adds the bundled models, and the models in models.dir, to the
// configuration that all nodes share.
func (n *Node) openModels(ctx context.Context) error {
	roots := []models.Root{models.Shipped()}
	if dir := n.cfg.Models.Dir; dir != "" {
		roots = []models.Root{models.Dir(dir), models.Shipped()}
	}
	deps := registry.Deps{
		Node:  n.cfg.Name(),
		Plant: n.plant,
		Peers: modelPeers{n},
		Log:   n.log,
	}
	var err error
	if deps.Found, err = models.Open(roots...); err != nil {
		return fmt.Errorf("open models.dir: %w", err)
	}
	dir := filepath.Join(n.cfg.Node.DataDir, datadir.ModelsDir)
	deps.Store, err = models.OpenStore(models.StoreConfig{
		Dir:      dir,
		MaxBytes: int64(n.cfg.Models.UploadBytes),
		NewLoan:  func() models.Loan { return scratch.NewLoan(dir) },
	})
	if err != nil {
		return err
	}
	if n.cfg.Images.Bucket != "" {
		b, err := bucket.Open(n.bucketConfig())
		if err != nil {
			return err
		}
		deps.Bucket = b
		n.onClose(func(context.Context) error {
			b.Close()
			return nil
		})
	}
	n.models, err = registry.New(ctx, deps)
	return err
}

// modelPeers gives lazy access to Node.peers, which is opened after the models and is nil on a standalone node.
type modelPeers struct{ n *Node }

func (p modelPeers) Nodes() []string {
	if p.n.peers == nil {
		return nil
	}
	return p.n.peers.Nodes()
}

func (p modelPeers) FetchModelFile(ctx context.Context, node, digest, name string, size int64) ([]byte, error) {
	return p.n.peers.FetchModelFile(ctx, node, digest, name, size)
}

func (p modelPeers) WarmModel(ctx context.Context, ref inspection.ModelRef, recipe string) map[string]error {
	if p.n.peers == nil {
		return nil
	}
	return p.n.peers.WarmModel(ctx, ref, recipe)
}

// TeachConfig returns the configuration for package train. It uses the same ONNX Runtime library and image limits as
// the node, so that models behave as they do on the node's CPU.
func TeachConfig(c config.Config) train.Config {
	return train.Config{Runtime: runtimes.Config{Library: c.Models.OnnxRuntime}, Limits: imageLimits(c)}
}

// workerConfig is TeachConfig with the node's cache.
func workerConfig(c config.Config) train.Config {
	const headroom = 512 << 20 // The new model, and the images that arrive meanwhile, need space too.
	cfg := TeachConfig(c)
	cfg.Cache = &diskcache.Cache{
		Dir:      filepath.Join(c.Node.DataDir, datadir.TeachingCacheDir),
		MaxBytes: 2 << 30,
		MinFree:  int64(c.Images.MinFree) + headroom,
	}
	return cfg
}

func imageLimits(c config.Config) imaging.Limits {
	return imaging.Limits{MaxPixels: c.Limits.FramePixels, MaxBytes: int(c.Limits.FrameBytes)}
}
