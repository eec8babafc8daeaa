package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/internal/loadgen"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// cardLoad is the rate of the deadline case, as a fraction of the node's highest rate.
	cardLoad = 0.7
	// secondModel is the name of the model that a node loads while it judges frames, and of that model's recipe.
	secondModel = "second"
)

// cardNodeSettings returns the settings in which every node of the benchmark differs from the defaults.
func (c CardConfig) cardNodeSettings() []string {
	// A shorter profile keeps the run short, because the benchmark starts 14 nodes.
	settings := []string{"models.providers=[" + c.Provider + "]", "inference.measure=1s", "recipes.scan_every=200ms"}
	if c.Quick {
		settings = append(settings,
			"inference.measure=100ms", "models.allow_software_adapters=true", "models.run_timeout=10m")
	}
	return append(settings, c.Settings...)
}

// measureNode starts the node that the column names, and fills in the column.
func (r *cardRun) measureNode(ctx context.Context, w *cardWorkload, c *CardColumn) (err error) {
	config := nodeConfig{
		program:     r.Program,
		overrides:   r.cardNodeSettings(),
		profiles:    r.Profiles,
		benchmarkID: func() string { return w.name + "-" + c.Name },
	}
	work := w.peerWorkload
	device := r.Provider
	switch c.Name {
	case float16Node:
		config.models = w.float16Models()
		config.overrides = append(config.overrides, r.Float16Settings...)
	case hostAlone:
		config.models = w.constantModels()
		config.env = []string{instantGPU}
		work = w.constant
		device = "simulated"
	}
	began := time.Now()
	if !r.Quick {
		config.startTimeout = 90 * time.Second // A node that cannot load its model must not use up the card's time.
	}
	n, err := work.startNode(ctx, config)
	if err != nil {
		return err
	}
	c.note("ready after %.1f s", time.Since(began).Seconds())
	defer func() {
		_ = n.cameras.Close() // The measurements are complete, so an error would change nothing.
		n.Kill()
		err = errors.Join(err, r.keepLog(config.benchmarkID(), n.Log.String()), os.RemoveAll(n.config.dir))
	}()
	if r.Quick {
		n.options.DrainTimeout = 2 * time.Minute
	} else if _, err := n.runClosedLoop(ctx, r.Unit/3); err != nil { // This warms the node up.
		return err
	}
	profiled := n.startProfile(ctx, r.Unit)
	err = errors.Join(r.saturate(ctx, n, device, r.Unit, c), profiled())
	c.note("%s", n.describe(ctx, "it", work))
	if c.Name != hostAlone {
		c.CardMemory = r.queryCard(ctx, "memory.used") - r.idleMemory
		err = errors.Join(err, r.readProfile(ctx, n, w, c))
	}
	if err != nil {
		return err
	}
	if c.Lone, err = r.loneLatency(ctx, n, c.Rate); err != nil || c.Name == hostAlone || !r.measures(deadlineCase) {
		return err
	}
	return r.measureDeadlines(ctx, n, w, c)
}

// readProfile takes the rate of the network alone from the profile in which the node has timed its lanes and batch
// sizes. The first node also tells which card and libraries it uses.
func (r *cardRun) readProfile(ctx context.Context, n *nodeTarget, w *cardWorkload, c *CardColumn) error {
	conn, err := n.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	profile, err := assayv1.NewModelServiceClient(conn).ProfileModel(ctx, &assayv1.ProfileModelRequest{Name: w.model})
	if err != nil {
		return fmt.Errorf("read the model's profile: %w", err)
	}
	for _, p := range append(profile.GetPoints(), profile.GetThroughput()) {
		c.NetworkRate = max(c.NetworkRate, p.GetSamplesPerSecond()/float64(w.samplesPerFrame()))
	}
	chosen := profile.GetThroughput()
	c.Setting = fmt.Sprintf("%d runs at once, batches of %d", chosen.GetConcurrency(), chosen.GetBatch())
	if !profile.GetComplete() {
		c.note("its profile is incomplete, so the network alone may be faster")
	}
	status, err := assayv1.NewNodeServiceClient(conn).GetStatus(ctx, &assayv1.GetStatusRequest{})
	for _, warning := range status.GetWarnings() {
		if strings.Contains(warning, r.Provider) {
			c.note("it warns: %s", warning)
		}
	}
	for _, d := range status.GetDevices() {
		if d.GetId() == profile.GetDevice() && r.results.Card == "" {
			r.results.Card = d.GetName()
			r.results.Driver = d.GetDriver()
			r.results.Libraries = r.nvidiaLibraries(ctx, n.PID())
		}
	}
	return errors.Join(err, r.keepLog(n.config.benchmarkID()+", profile", profile.String()))
}

// measureDeadlines measures the share of frames that are in time at cardLoad. The node with the float graph is measured
// again while it loads a second model.
func (r *cardRun) measureDeadlines(ctx context.Context, n *nodeTarget, w *cardWorkload, c *CardColumn) error {
	play := func(seed int) ([]loadgen.Outcome, error) {
		schedule, err := loadgen.Poisson(cardLoad*c.Rate, r.Unit, uint64(seed)+1)
		if err != nil {
			return nil, err
		}
		return n.runOpenLoop(ctx, schedule, deadline)
	}
	outcomes, err := play(0)
	if c.InTime = c.shareInTime("with deadlines", outcomes); err != nil || c.Name != floatNode {
		return err
	}
	// The node has imported the second model at its start, and loads it as soon as a recipe names it.
	second := &peerWorkload{dir: w.dir, model: secondModel}
	defer os.Remove(filepath.Join(w.recipes(), secondModel+".yaml"))
	if err := second.writeRecipe(passEverything); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began := time.Now()
	var loadTime atomic.Int64
	go func() {
		if awaitRecipe(ctx, n, secondModel) == nil {
			loadTime.Store(int64(time.Since(began)))
		}
	}()
	// A slow load is watched only for a few runs, which keeps the benchmark short.
	const mostRuns = 3
	outcomes = nil
	for run := 0; run < mostRuns && loadTime.Load() == 0; run++ {
		offset := time.Since(began)
		more, err := play(run + 1)
		if err != nil {
			return err
		}
		end := time.Duration(loadTime.Load())
		isLater := func(o loadgen.Outcome) bool { return end > 0 && offset+o.Due > end }
		outcomes = append(outcomes, slices.DeleteFunc(more, isLater)...)
	}
	what := fmt.Sprintf("during the first %.1f s of a second model's load", time.Since(began).Seconds())
	if took := time.Duration(loadTime.Load()); took > 0 {
		what = fmt.Sprintf("while a second model loaded for %.1f s", took.Seconds())
	}
	c.InTimeLoading = c.shareInTime(what, outcomes)
	return nil
}

// awaitRecipe waits until the node can judge frames with a recipe.
func awaitRecipe(ctx context.Context, n *nodeTarget, name string) error {
	conn, err := n.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	for {
		// The call fails until the node has found the recipe's file.
		found, _ := assayv1.NewRecipeServiceClient(conn).GetRecipe(ctx, &assayv1.GetRecipeRequest{Name: name})
		if found.GetRecipe().GetReady() {
			return nil
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
