package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// cardNodeSettings returns the settings in which every node of the benchmark differs from the defaults.
func (c CardConfig) cardNodeSettings() []string {
	// A shorter profile keeps the run short, because the benchmark starts ten nodes.
	settings := []string{"models.providers=[" + c.Provider + "]", "inference.measure=1s"}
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
	if c.Name == hostAlone {
		config.models = w.constantModels()
		config.env = []string{instantGPU}
		work = w.constant
		device = "simulated"
	}
	began := time.Now()
	config.startTimeout = ampleBudget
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
		n.options.DrainTimeout = ampleBudget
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
	c.Lone, err = r.loneLatency(ctx, n, c.Rate)
	return err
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
