package runtimes

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/hardware"
	"github.com/assay-vision/assay/inference/openvino"
	"github.com/assay-vision/assay/inference/ort"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Open implements backend.Runtime.
func (r *Runtime) Open(ctx context.Context, m *models.Model, o backend.OpenOptions) (backend.Session, error) {
	o.Variant = cmp.Or(o.Variant, models.DefaultVariant)
	o.Device = cmp.Or(o.Device, provider.CPU)
	s, err := r.open(ctx, m, r.lookUp(o.Device), o)
	if err != nil {
		return nil, fmt.Errorf("load model %s@%s, graph %s: %w", m.Ref.Name, m.Ref.Version, o.Variant, err)
	}
	for _, reason := range s.Fallbacks() {
		r.log.Warn("model takes no batches",
			"model", m.Ref.Name, "version", m.Ref.Version, "device", o.Device, "reason", reason)
	}
	return s, nil
}

func (r *Runtime) open(
	ctx context.Context, m *models.Model, d hardware.Device, o backend.OpenOptions,
) (backend.Session, error) {
	if r.closed.Load() {
		return nil, fmt.Errorf("ONNX Runtime: %w", inspection.ErrClosed)
	}
	if d.Problem != "" {
		return nil, fmt.Errorf("%w: %s: %s", inspection.ErrUnavailable, d.ID, d.Problem)
	}
	variant, _ := m.Manifest.Variant(o.Variant)
	target, err := r.target(d, variant)
	if err != nil {
		return nil, err
	}
	graph, err := readGraph(m, o)
	if err != nil {
		return nil, err
	}
	s, err := session.Open(ctx, target, graph, o)
	inOpenVINO, _ := target.(openvino.Target)
	switch {
	case err == nil:
		return s, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, inspection.ErrDeviceLost), o.LaneSize > 0 && errors.Is(err, inspection.ErrUnavailable):
		return nil, err
	case inOpenVINO.OnCaller:
		return nil, fmt.Errorf("%w: OpenVINO cannot run it: %w", inspection.ErrUnavailable, err)
	case d.Provider == provider.CPU: // the CPU can run any valid graph, so the graph must be invalid
		return nil, fmt.Errorf("%w: ONNX Runtime cannot run the graph: %w", inspection.ErrInvalid, err)
	}
	return nil, fmt.Errorf("%w: %s cannot run the graph: %w", inspection.ErrUnavailable, d.ID, err)
}

func readGraph(m *models.Model, o backend.OpenOptions) (*session.Graph, error) {
	key := fmt.Sprintf("%s@%s %v %s %t", m.Ref.Name, m.Ref.Version, m.Ref.Digest, o.Variant, o.Bytes)
	return backend.CachedGraph(o.Graphs, key, func() (*session.Graph, error) {
		file, err := m.VariantGraph(o.Variant)
		if err != nil {
			return nil, err
		}
		graph, err := session.ReadGraph(file, m.Manifest, ort.Describe)
		if err != nil || !o.Bytes {
			return graph, err
		}
		return graph.WithByteInputs()
	})
}

// target chooses the library that runs a variant on a device. The error wraps inspection.ErrUnavailable.
func (r *Runtime) target(d hardware.Device, v models.Variant) (_ session.Target, err error) {
	t := openvino.Target{
		Selector: d.Selector,
		OnCaller: d.ID == provider.CPU || d.ID == provider.OpenVINO+":"+openvino.CPU,
		Options:  r.options[provider.OpenVINO],
	}
	switch {
	case v.Runtime == models.OpenVINO:
		if err := v.RunsOn(r.withOpenVINO(d)); err != nil {
			return nil, err
		}
		t.Selector = openvino.CPU
		t.Precision = v.Precision
	case d.Provider != provider.OpenVINO:
		return ort.Target{Device: d, Options: r.options[d.Provider]}, nil
	}
	if t.Core, err = r.openVINO(); err != nil {
		return nil, fmt.Errorf("%w: %w", inspection.ErrUnavailable, err)
	}
	return t, nil
}
