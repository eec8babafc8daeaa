package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// lane is a session for one batch size. See backend.OpenOptions.LaneSize.
type lane struct{ *Session }

var _ backend.Offloaded = lane{}

// checkLaneSize returns an error if the graph's file already shows that the graph cannot take a batch of this size.
func checkLaneSize(g *Graph, size int) error {
	name, fixed := fixedBatch(g.Manifest, g.Info)
	_, isTaught := g.Info.File.Backbone()
	switch largest := g.Info.LargestBatch; {
	case fixed > 0 && fixed != int64(size):
		return refuseBatch(fixedBatchReason(name, fixed), dynamicBatchRemedy)
	case size == 1:
		return nil
	case g.Info.DynamicQuantization && isTaught:
		return fmt.Errorf("%w: the int8 graph of a taught model runs one image at a time", inspection.ErrUnavailable)
	case g.Info.DynamicQuantization:
		return refuseBatch(sharedScaleReason, sharedScaleRemedy)
	case fixed == 0 && largest > 0 && size > largest:
		return refuseBatch(
			fmt.Sprintf(
				"the graph was exported with nms=True for a batch of %d and finds nothing in any further images",
				largest,
			),
			fmt.Sprintf("export with batch=%d", size),
		)
	}
	return nil
}

// refuseBatch returns an error of one line, although a library's message in the reason may have several.
func refuseBatch(reason, remedy string) error {
	return fmt.Errorf("%w: %s: %s", inspection.ErrUnavailable, strings.Join(strings.Fields(reason), " "), remedy)
}

// prepare warms the lane up in two runs. The first shows the shapes of the outputs. The second writes to preallocated
// outputs as all later runs do, which lets the library plan or record its work.
func (l lane) prepare(ctx context.Context, info models.GraphInfo, o backend.OpenOptions) error {
	shapes, err := l.learnShapes(ctx, !info.File.SizesDependOnData(), o)
	if err != nil {
		return err
	}
	second, err := l.newWarmUpBatch(o.LaneSize, shapes)
	if err != nil {
		return err
	}
	defer second.close()
	_, failed, err := second.schedule(ctx, o, 1)
	if err := errors.Join(failed, err, ctx.Err()); err != nil {
		return fmt.Errorf("warm up batch of %d: %w", o.LaneSize, err)
	}
	return l.fillPool(o.LaneSize, shapes)
}

// learnShapes runs a first batch, and returns the shapes of the outputs that can be preallocated. isStatic says that
// no size in the graph depends on the data, so that even a symbolic axis has the same length in every run.
func (l lane) learnShapes(ctx context.Context, isStatic bool, o backend.OpenOptions) ([][]int64, error) {
	size := o.LaneSize
	isRefusal := func(err error) bool { return size > 1 && err != nil && !errors.Is(err, inspection.ErrDeviceLost) }
	if err := l.network.Keep(l.sizes); isRefusal(err) {
		return nil, refuseBatch(fmt.Sprintf("a batch of %d does not compile (%v)", size, err), dynamicBatchRemedy)
	} else if err != nil {
		return nil, err
	}
	first, err := l.newWarmUpBatch(size, nil)
	if err != nil {
		return nil, err
	}
	defer first.close()
	outs, failed, err := first.schedule(ctx, o, 1)
	if isRefusal(failed) {
		return nil, refuseBatch(fmt.Sprintf("a batch of %d does not run (%v)", size, failed), dynamicBatchRemedy)
	}
	if err := errors.Join(failed, err); err != nil {
		return nil, fmt.Errorf("warm up batch of %d: %w", size, err)
	}
	if reason := l.batchShapeProblem(outs, size); size > 1 && reason != "" {
		return nil, refuseBatch(reason, dynamicBatchRemedy)
	}
	return first.fixedShapes(isStatic), nil
}

// DeviceMemory implements backend.Offloaded. Without a figure from the driver, it adds the weights to a guess for the
// tensors between the operators.
func (l lane) DeviceMemory() int64 {
	if n, ok := l.network.(Accelerated); ok && n.DeviceMemory() > 0 {
		return n.DeviceMemory()
	}
	// The widest layers of a convolutional network hold several times as many values as its input, and a few of them
	// exist at once. The guess is 16 floats for each value of the input.
	const bytesPerInputValue = 16 * 4
	weights := l.network.Memory()
	total := weights.Own + weights.Shared
	for _, in := range l.signature.Inputs(l.sizes[0]) {
		total += bytesPerInputValue * int64(Elements(in.Shape))
	}
	return total
}

// CPUOperators implements backend.Offloaded.
func (l lane) CPUOperators() []string {
	if n, ok := l.network.(Accelerated); ok {
		return slices.Clone(n.CPUOperators())
	}
	return nil
}
