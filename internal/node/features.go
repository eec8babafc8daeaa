package node

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"time"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/addon"
	"github.com/assay-vision/assay/internal/editor"
	"github.com/assay-vision/assay/internal/node/backup"
	"github.com/assay-vision/assay/internal/plant/draft/draftservice"
	"github.com/assay-vision/assay/internal/quality/archive"
	"github.com/assay-vision/assay/internal/quality/containment"
	"github.com/assay-vision/assay/internal/quality/release"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/rollback"
	"github.com/assay-vision/assay/internal/quality/study"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/report/production"
	"github.com/assay-vision/assay/internal/report/spc"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/collection"
	"github.com/assay-vision/assay/internal/teach/thresholds"
	"github.com/assay-vision/assay/internal/teach/worker"
)

// openFeatures creates the node's features. The server mounts their APIs, Run starts their background work, and Status
// collects their warnings.
func (n *Node) openFeatures(images testset.Images, stations api.StationDirectory) {
	n.testSetKeeper.SetSharedSerials(n.isSharedSerial)
	sets := testset.New(n.testSetStore(), images)
	replays := replay.New(replay.Deps{
		Node:        n.cfg.Name(),
		Store:       replay.SQLStore{Store: n.store},
		Catalog:     n.catalog,
		TestSets:    sets,
		ResultImage: testset.NonWaitingReaderOf(images),
		LocalImage:  testset.NonWaitingReaderOf(n.images),
		Engine:      n.bindings.ForReplays(n.engine),
		Variants:    variantRunner{n.engine, n},
		Threads:     cmp.Or(n.cfg.Inference.Threads, runtime.GOMAXPROCS(0)),
		Models:      n.models.Repository(),
		Tap:         &n.liveFrames,
		Log:         n.log,
	})
	addons := n.newAddons()
	learner := teach.New(teach.Deps{
		Node:     n.cfg.Name(),
		Backbone: addons.Backbone,
		Results:  teach.SQLStore{Store: n.store},
		Images:   images,
		TestSets: sets,
		Replays:  replays,
		Catalog:  n.catalog,
		Models:   n.models.Repository(),
		Versions: n.versions,
		Worker:   worker.Runner{Config: workerConfig(n.cfg)},
		Log:      n.log,

		IsSharedSerial: n.isSharedSerial,
		NewObjectFinder: func(ctx context.Context, r *inspection.Recipe, region string) (teach.ObjectFinder, error) {
			return inference.NewObjectFinder(ctx, n.engine, r, region)
		},
		NewObserver: func(ctx context.Context, r *inspection.Recipe) (teach.Observer, error) {
			return inference.NewObserver(ctx, n.engine, r)
		},
	})
	trials := n.openEditor(images, sets)
	beltTeaching := n.newBeltTeaching(learner, sets)
	gateModels := gateModels{n.models.Repository(), beltTeaching, variantRunner{n.engine, n}}
	n.catalog.SetGate(release.New(sets, replays, n.bindings, trials, n.camerasRunning, learner, gateModels))
	n.catalog.SetRollbackCheck(rollback.Checker{TestSets: sets, Judge: replays.JudgeItems, Log: n.log}.Check)
	n.catalog.SetRejectNotes(learner.RejectNotes)
	n.jobs.containments = containment.New(n.store, replays, n.plant, n.log)

	n.features = []api.Feature{
		sets.Feature(n.log),
		replays.Feature(),
		addons.Feature(),
		learner.Feature(),
		n.newOptimizer(sets, learner).Feature(),
		beltTeaching.Feature(),
		trials.Feature(),
		draftservice.Feature(n.store, n.catalog),
		n.alarms.Feature(n.store, alarmRules{n}, n.cameras),
		n.takeover.Delay(n.outbox.Feature()),
		n.webhookFeature(),
		n.jobs.containments.Feature(),
		n.rollbackWatcher(sets, replays).Feature(),
		n.calibrations.Feature(n.store, testset.ReaderOf(images)),
		n.bindings.Feature(trials.Rejudge, n.camerasRunning),
		study.Feature(n.store, sets, images),
		spc.Feature(n.store, n.catalog),
		n.plcPorts.Feature(),
		n.takeover.Delay(n.ioModules.Feature()),
		production.Feature(n.store, n.plant, stations, new(n.stationRouter())),
		archive.Feature(n.store, n.catalog, n.versions, n.models.Repository(), sets),
		backup.Feature(n.cfg, backup.Deps{Pinned: n.pinnedFiles, AgentDir: n.agentDir, Takeover: n.takeover}, n.log),
		n.takeover.Feature(n.cfg.Name(), n.credentials()),
		n.activityFeature(),
	}
	n.openCollections(collection.Deps{Sets: sets, Replays: replays, Learner: learner, Trials: trials})
}

func (n *Node) openEditor(images testset.Images, sets *testset.Service) *editor.Service {
	trials := editor.New(editor.Deps{
		Node:        n.cfg.Name(),
		Catalog:     n.catalog,
		Engine:      n.engine,
		LocalTime:   func() time.Time { return n.localTime(0) },
		Store:       n.store,
		Images:      images,
		Sets:        sets,
		Calibration: n.bindings.CalibrationOfResult,
		WouldStop:   n.bindings.WouldStop,

		CountedVerdict: collection.CountedVerdict(n.models.Repository()),
	})
	n.onClose(func(context.Context) error {
		trials.Close()
		return nil
	})
	return trials
}

func (n *Node) rollbackWatcher(sets *testset.Service, replays *replay.Service) rollback.Watcher {
	return rollback.Watcher{
		Rollbacks: n.catalog.Rollbacks,
		Changed:   n.plant.Changed,
		TestSets:  sets,
		Replays:   replays,
		Store:     n.store,
		Log:       n.log,
	}
}

func (n *Node) newAddons() *addon.Service {
	return addon.New(addon.Deps{
		Plant:     n.plant,
		Registry:  n.models,
		Peers:     modelPeers{n},
		Runtime:   n.runtime,
		ModelsDir: n.cfg.Models.Dir,
	})
}

// openCollections completes deps, and adds the features that test a product and set its thresholds.
func (n *Node) openCollections(deps collection.Deps) {
	deps.Catalog = n.catalog
	deps.Models = n.models.Repository()
	deps.Thresholds = thresholds.New(thresholds.Deps{
		Parts:    n.store,
		Catalog:  n.catalog,
		Drafts:   n.catalog,
		IsTaught: deps.Learner.IsTaught,
		// A method value would copy deps before its field Thresholds is set.
		MatchShare: func(ctx context.Context, c thresholds.Change) (thresholds.MatchedShare, error) {
			return deps.MatchShare(ctx, c)
		},
		Models: deps.Models,
	})
	n.features = append(n.features, deps.Thresholds.Feature(), collection.Feature(deps))
}

// isSharedSerial reports whether a serial stands for many parts, because it is a no-read text or belongs to a carrier.
func (n *Node) isSharedSerial(at inspection.FrameKey, serial string) bool {
	return inspection.IsNoRead(serial, n.noReadTexts()) ||
		slices.Contains(n.settings.Current().Parts.CarrierStations, at.Line+"/"+at.Station)
}

// stamp sets f.Calibration and f.LocalTime to their values at the time of capture, so that judging f later, or on
// another node, uses the same values.
func (n *Node) stamp(f *inspection.Frame, r *inspection.Recipe) {
	f.Calibration = n.bindings.CalibrationAt(r, f, n.store.CaptureTime(f.Capture))
	age := f.Capture.Age + time.Since(f.Capture.Received)
	f.LocalTime = n.localTime(age)
	// If the capture time is so uncertain that the image may be from yesterday, treat the local time as unknown rather
	// than risk a wrong date. This can happen with an old image file or a wrong camera clock.
	if f.Capture.Uncertainty > r.SinceDateChange(f.LocalTime)+time.Minute {
		f.LocalTime = time.Time{}
	}
}

func (n *Node) localTime(ago time.Duration) time.Time {
	return n.calendar().WallClock(n.store.WallClock().Add(-ago)).Truncate(time.Second)
}

func (n *Node) testSetStore() testset.SQLStore {
	return testset.SQLStore{Store: n.store, Keeper: &n.testSetKeeper}
}

// copyTestImages lets test sets copy the images that they need before the image store deletes them. It implements
// images.Config.BeforeEviction.
//
// The image store starts before openFeatures runs, so copyTestImages creates its own test set service. Errors are only
// logged, because production needs the disk space. The test set then reports the image as missing.
func (n *Node) copyTestImages(ctx context.Context, from *images.Store, ids []inspection.ResultID) {
	if err := testset.New(n.testSetStore(), from).CopyImagesOf(ctx, ids); err != nil && ctx.Err() == nil {
		n.log.Error("images are evicted before a test set has its copy", "error", err)
	}
}
