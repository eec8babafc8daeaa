package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	dto "github.com/prometheus/client_model/go"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/store"
)

// Status implements api.Status.
func (n *Node) Status(ctx context.Context) api.NodeStatus {
	s := api.NodeStatus{
		Version:   n.version,
		Libraries: map[string]string{"onnxruntime": n.runtime.Version()},
		Devices:   n.engine.Devices(),
		Memory:    n.memoryStatus(),
		Capacity:  n.capacity.Stations(),
	}
	s.Reasons, s.Warnings = n.catalog.Readiness()
	s.Notes = append(s.Notes, n.catalog.Notes()...)
	s.Warnings = append(s.Warnings, n.plant.Warnings()...)
	s.Warnings = append(s.Warnings, n.settingsWarnings()...)
	s.Notes = append(s.Notes, n.settings.Notes()...)
	s.Warnings = append(s.Warnings, n.models.Warnings()...)
	s.Notes = append(s.Notes, n.models.Notes()...)
	for _, why := range n.served.NotReadyReasons() {
		s.Warnings = append(s.Warnings, inspection.Problemf("SERVED_MODEL_NOT_READY", "%s", why))
	}
	s.Warnings = append(s.Warnings, deviceWarnings(s.Devices)...)
	maps.Copy(s.Libraries, imaging.Versions())
	s.Warnings = append(s.Warnings, n.runningModelWarnings()...)
	s.Warnings = append(s.Warnings, n.regionWarnings()...)
	var err error
	var notKept string
	// A database outage (ErrNotReady) does not make the node unready, because the journal still accepts frames.
	if s.Storage, notKept, err = n.storageStatus(ctx); err != nil && !errors.Is(err, inspection.ErrNotReady) {
		s.Reasons = append(s.Reasons, inspection.Problemf("DATA_UNREADABLE", "%v", err))
	}
	if s.Storage.Full {
		s.Reasons = append(
			s.Reasons,
			inspection.Problemf(
				"DATA_DISK_FULL",
				"the data disk is full: nothing can be recorded, "+
					"and frames are answered by their fallback; free some space",
			),
		)
	}
	if notKept != "" {
		s.Warnings = append(
			s.Warnings,
			inspection.Problemf("IMAGES_NOT_KEPT",
				"no images are kept: %s free, images.min_free is %v: %s",
				humanize.IBytes(s.Storage.Free), n.cfg.Images.MinFree, notKept).
				With("free", humanize.IBytes(s.Storage.Free)),
		)
	}
	s.Warnings = slices.Concat(s.Warnings, n.store.RestoreWarnings(ctx), n.images.Warnings())
	for _, f := range n.features {
		if f.Warnings != nil {
			s.Warnings = append(s.Warnings, f.Warnings(ctx)...)
		}
	}
	s.Warnings = append(s.Warnings, n.accessWarnings()...)
	if n.members != nil {
		s.Warnings = slices.Concat(s.Warnings, n.members.RejectionWarnings(), n.standbyWarnings())
	}
	s.Warnings = slices.Concat(s.Warnings, n.stations.Warnings(), n.plc.Warnings())
	s.Warnings = slices.Concat(s.Warnings, n.unvalidatedModelWarnings(ctx), n.goldenSetWarnings())
	s.Warnings = append(s.Warnings, n.cameraWarnings(ctx)...)
	if free, err := n.store.DiskFree(); err == nil {
		s.Warnings = append(s.Warnings, n.freeRunning.warnings(uint64(max(free, 0)))...)
	}
	s.Warnings = append(s.Warnings, leases{n}.Warnings(ctx)...)
	s.Warnings = append(s.Warnings, capacityWarnings(s.Capacity)...)
	s.Warnings = append(s.Warnings, excessWarnings(n.cfg.Name(), n.engine.Excesses())...)
	stopped, due := n.challengeStatus()
	s.Warnings = append(s.Warnings, stopped...)
	s.Notes = append(s.Notes, due...)
	s.Frames, s.DeadlineMisses, s.JudgedForPeers = n.frameCounts()
	if n.router != nil {
		s.JudgedBy = n.router.JudgedBy()
	}
	if why := n.cutOff.refusal(); why != "" {
		s.Reasons = append(s.Reasons, inspection.Problemf("NODE_LOST_DATABASE", "%s", why))
	}
	s.Ready = len(s.Reasons) == 0
	return s
}

// deviceWarnings returns a warning for each device that is not ready. The node itself stays ready, because the CPU
// takes over.
func deviceWarnings(devices []inspection.DeviceStatus) (warnings []inspection.Problem) {
	for _, d := range devices {
		if d.State != inspection.DeviceReady {
			warnings = append(warnings, inspection.Problemf("DEVICE_NOT_READY",
				"device %s is %s: %s", d.ID, d.State, d.Message).
				With("device", d.ID))
		}
	}
	return warnings
}

// diskRetry is the minimum time for which cameras avoid a node after a failed disk write. They then return, unless the
// disk is still full, because only a new write can show that the disk has recovered.
const diskRetry = time.Minute

func (n *Node) recordingStatus() readiness.RecordingStatus {
	r := readiness.RecordingStatus{CutOff: n.cutOff.missed() >= sendOnAfter}
	r.DatabaseAway = r.CutOff || n.databaseUnreachable()
	if at, refused := n.pipeline.DiskRefused(); refused {
		free, err := n.store.DiskFree()
		r.DiskFailing = time.Since(at) < diskRetry || err != nil || free < store.DiskReserve
	}
	return r
}

// storageStatus returns the disk usage of the data directory. If images are not being stored, notKept tells the user
// how to fix that.
func (n *Node) storageStatus(ctx context.Context) (_ api.StorageStatus, notKept string, _ error) {
	st, err := n.images.Stats(ctx)
	if err != nil {
		empty := api.StorageStatus{Directory: n.cfg.Node.DataDir, Shared: n.journal != nil}
		return empty, "", fmt.Errorf("read the data directory: %w", err)
	}
	kept := st.Images[inspection.ImageKept]
	s := api.StorageStatus{
		Directory:   n.cfg.Node.DataDir,
		Shared:      n.journal != nil,
		Free:        uint64(max(st.FreeBytes, 0)),
		Used:        uint64(max(kept.Bytes+st.DatabaseBytes, 0)),
		ImageBudget: uint64(n.cfg.Images.Budget),
		ImageBytes:  uint64(max(kept.Bytes, 0)),
		Images:      map[string]uint64{},
		DaysLeft:    st.DaysLeft,
		Full:        st.FreeBytes < store.DiskReserve,
	}
	s.Total = s.Used + uint64(n.otherFiles.Bytes(ctx, s.Directory))
	for state, amount := range st.Images {
		s.Images[state.String()] = uint64(amount.Count)
	}
	for _, count := range st.Results {
		s.Results += uint64(count)
	}
	return s, st.NotKept, nil
}

// frameCounts returns the number of real (not simulated) frames per verdict, the number of missed deadlines, and the
// number of frames judged for other nodes. It reads the Prometheus counters, so that the status and /metrics never
// disagree.
func (n *Node) frameCounts() (byVerdict map[string]uint64, misses, forPeers uint64) {
	byVerdict = map[string]uint64{}
	families, err := n.reg.Gather()
	if err != nil {
		n.log.Warn("cannot read the metrics", "error", err)
	}
	for _, f := range families {
		switch f.GetName() {
		case "assay_pipeline_frames_total":
			for _, m := range f.GetMetric() {
				if label(m, "simulated") == "true" {
					continue
				}
				byVerdict[strings.ToLower(label(m, "verdict"))] += uint64(m.GetCounter().GetValue())
			}
		case "assay_server_peer_frames_total":
			for _, m := range f.GetMetric() {
				if label(m, "outcome") == "judged" {
					forPeers += uint64(m.GetCounter().GetValue())
				}
			}
		case "assay_pipeline_deadline_misses_total":
			for _, m := range f.GetMetric() {
				misses += uint64(m.GetCounter().GetValue())
			}
		}
	}
	return byVerdict, misses, forPeers
}

func label(m *dto.Metric, name string) string {
	i := slices.IndexFunc(m.GetLabel(), func(l *dto.LabelPair) bool {
		return l.GetName() == name
	})
	if i < 0 {
		return ""
	}
	return m.GetLabel()[i].GetValue()
}
