package node

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/cluster/routing"
	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/access/audit"
	"github.com/assay-vision/assay/internal/access/certs"
	"github.com/assay-vision/assay/internal/addressfile"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/line/arming"
	"github.com/assay-vision/assay/internal/line/capacity"
	"github.com/assay-vision/assay/internal/line/plc"
	"github.com/assay-vision/assay/internal/node/backup"
	"github.com/assay-vision/assay/internal/pipeline"
	"github.com/assay-vision/assay/internal/plant/binding"
	"github.com/assay-vision/assay/internal/plant/calibration"
	"github.com/assay-vision/assay/internal/plant/catalog"
	"github.com/assay-vision/assay/internal/plant/catalog/registry"
	"github.com/assay-vision/assay/internal/plant/ioconfig"
	"github.com/assay-vision/assay/internal/plant/plcports"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/plant/settings"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/report/alarm/monitor"
	"github.com/assay-vision/assay/internal/report/delivery"
	"github.com/assay-vision/assay/internal/report/webhooks"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/cameras"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
)

// drainTimeout limits how long a stopping node keeps answering accepted frames.
const drainTimeout = 30 * time.Second

// Node is one running node. New opens its components, and Close closes them in reverse order.
type Node struct {
	cfg     config.Config
	version string
	log     *slog.Logger
	reg     *prometheus.Registry

	agentDir string // agentDir is the folder of the node's own camera agent, or "" if the node has no agent.
	takeover *backup.Takeover

	store          *store.Store
	journal        *store.Journal // journal is nil if there is no shared database.
	audit          *audit.Log
	images         *images.Store
	plant          *revisions.Log // plant is the versioned configuration that all nodes share.
	calibrations   *calibration.Revisions
	bindings       *binding.Service
	settings       *settings.Service
	runtime        *runtimes.Runtime
	engine         *inference.Engine
	pipeline       *pipeline.Coordinator
	capacity       *capacity.Meter
	residency      residency
	models         *registry.Registry
	versions       *catalog.Versions
	catalog        *catalog.Catalog
	served         *catalog.ServedModels
	alarms         *monitor.Monitor
	server         *server.Server
	members        *cluster.Membership // nil on a standalone node
	router         *routing.Router     // nil on a standalone node
	outbox         *delivery.Outbox
	webhookSecrets *webhooks.Secrets
	features       []api.Feature
	jobs           *jobOrders
	cameras        *cameras.Registry
	freeRunning    freeRunningCameras
	peers          *cluster.Peers // nil on a standalone node
	access         *access.Registry
	firstAdmin     *access.FirstAdmin
	shared         *sharedRecordCache // shared is nil if there is no shared database.
	certs          *certs.Manager     // nil if only local clients can connect

	testSetKeeper testset.Keeper
	liveFrames    replay.Tap
	cutOff        cutOff
	otherFiles    datadir.OtherFiles
	memoryLimit   int64 // bytes

	stations *arming.Stations
	armed    arming.Config // armed is the configuration that n.stations was last given.
	plc      *plc.Server
	plcPorts *plcports.Ports

	ioModules *ioconfig.Modules

	followers []*settingsFollower
	// addresses is what this node publishes about itself in the cluster's list of nodes.
	addresses inspection.NodeAddresses

	// localCerts secures calls between nodes on the same machine. It is nil on a standalone node. In a cluster, it is
	// set only if the gRPC port is on loopback and otherwise uses no TLS.
	localCerts *certs.Manager

	closers   []func(context.Context) error // closers are the cleanup functions that Close calls, in reverse order.
	closeOnce sync.Once
	closeErr  error

	started         atomic.Bool // started is set once startup is complete, and is never cleared.
	confirmedModels sync.Map    // digests of the models that have detected a confirmed defect
	// confirmedUntil is when the cached confirmedModels expires.
	confirmedUntil atomic.Pointer[time.Time]
}

// New opens the data directory, loads ONNX Runtime and binds the listeners. The node starts answering once Run has read
// the recipes; frames then wait for their models to load, up to their deadline. The caller must call Close.
func New(ctx context.Context, cfg config.Config, version string, log *slog.Logger) (*Node, error) {
	return newNode(ctx, cfg, version, "", log)
}

func newNode(ctx context.Context, cfg config.Config, version, agentDir string, log *slog.Logger) (*Node, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	// Check the remaining settings before any file is created.
	if err := errors.Join(cfg.CheckDirs(), serverConfig(cfg).Validate()); err != nil {
		return nil, err
	}
	n := &Node{
		cfg:      cfg,
		version:  version,
		log:      log,
		reg:      prometheus.NewRegistry(),
		agentDir: agentDir,
	}
	n.reg.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	// Close undoes the steps in reverse, so each component outlives its callers.
	steps := []func(context.Context) error{
		// The store opens first, because it locks the data directory and most later steps read from it.
		n.openStore,
		// Statistics open early, so that their final flush comes after the last frame is answered.
		n.openStats,
		// openAccess must follow openStore, from which it loads keys. It must precede the cluster and the server, which
		// need its certificates.
		n.openAccess,
		n.openDelivery, // Delivery opens before the first frame arrives, so that a new webhook misses no part.
		n.openModels,   // This step registers the models in models.dir. Run fetches any missing models later.
		n.openEngine,   // This step also creates the recipe catalog. No model is loaded before Run.
		// This step applies any credential revocations made while the node was down, so it must follow openAccess.
		n.openSharedRecords,
		// Listen for gossip without joining the cluster yet. The pipeline's router needs the member list.
		n.openCluster,
		// Components close in reverse order. Open the pipeline after the engine and the store, so that both are still
		// open while it finishes its frames at shutdown.
		n.openPipeline,
		// openArming handles inspection requests from PLCs. It comes before openServer so that it is closed after the
		// server, and can then record any unfinished requests.
		n.openArming,
		// Open the server after the components that it uses. Shutdown is in reverse order, so the server stops
		// delivering frames before those components close.
		n.openServer,
		n.openPLC,          // The PLC server needs the job orders, which openServer loads.
		n.joinCluster,      // Joining advertises the server's ports, which are known only now.
		n.publishAddresses, // The address file is written last, because it signals that the node has started.
	}
	for _, open := range steps {
		if err := open(ctx); err != nil {
			return nil, errors.Join(err, n.Close(context.WithoutCancel(ctx))) // ctx may already be cancelled
		}
	}
	return n, nil
}

func (n *Node) openStore(ctx context.Context) error {
	st, err := n.waitForStore(ctx)
	if err != nil {
		return err
	}
	n.store = st
	n.onClose(func(context.Context) error { return st.Close() })
	if n.takeover, err = backup.OpenTakeover(n.cfg.Node.DataDir); err != nil {
		return err
	}
	if err := n.openAudit(ctx); err != nil {
		return err
	}
	// Open the configuration log before the journal. Opening the log restores any revisions that the database has lost.
	// That must come first, because other nodes take a shipped journal to mean that this node has nothing left to
	// restore.
	if n.plant, err = revisions.Open(ctx, st, filepath.Join(n.cfg.Node.DataDir, revisionsDir), n.log); err != nil {
		return err
	}
	n.calibrations = calibration.NewRevisions(n.plant)
	if n.bindings, err = binding.Open(ctx, st, n.plant, n.calibrations, n.log); err != nil {
		return err
	}
	if err := n.openSettings(ctx); err != nil {
		return err
	}
	if err := n.openCameras(ctx); err != nil {
		return err
	}
	// The image store looks up each image's result in the database. Open the journal first, which writes any results
	// left in it to the database.
	if err := n.openJournal(ctx); err != nil {
		return err
	}
	c := n.cfg.Images
	files, err := images.New(ctx, images.Config{
		Budget:    int64(c.Budget),
		MinFree:   int64(c.MinFree),
		Compress:  c.Compress,
		Cores:     usableCores(),
		Retention: n.retention,
		Bucket:    n.bucketConfig(),

		// n.engine is still nil here, but it is set before the first image arrives.
		Busy: func() bool { return n.engine.Saturated() },
		// Queued images count towards InFlightBytes, and cameras block when that limit is reached. So keep the queue
		// smaller than the limit.
		QueueBytes:     imageQueueBytes(int64(n.cfg.Limits.InFlightBytes)),
		DeferBytes:     int64(n.cfg.Limits.InFlightBytes) / 4,
		BeforeEviction: n.copyTestImages,
	}, st.ImageIndex(), n.log, n.reg)
	if err != nil {
		return err
	}
	n.images = files
	n.onClose(func(context.Context) error { return files.Close() })
	return nil
}

func (n *Node) openEngine(context.Context) (err error) {
	repo := n.models.Repository()
	n.runtime, err = OpenRuntime(n.cfg, n.log)
	if err != nil {
		return err
	}
	n.onClose(func(context.Context) error { return n.runtime.Close() })
	c := n.cfg.Inference
	devices := n.deviceConfig()
	runtime := withSimulatedGPU(withSleep(n.runtime), &devices)
	knownDefects := replay.KnownDefects{
		Store:       n.testSetStore(),
		Images:      n.images,
		Calibration: n.bindings.CalibrationForReplay,
		Log:         n.log,
	}
	n.engine, err = inference.New(inference.Config{
		Calibration:   n.calibrations.Find,
		Addons:        n.models,
		KnownDefects:  knownDefects.Frames,
		Threads:       c.Threads,
		Queue:         c.Queue,
		MaxBatchDelay: c.MaxBatchDelay,
		Devices:       devices,
		Planning: device.Planning{
			Budget:  c.Measure,
			Dir:     filepath.Join(n.cfg.Node.DataDir, "plans"),
			Library: "onnxruntime " + n.runtime.Version(),
		},
		Image: imageLimits(n.cfg),
		// n.jobs is still nil here, but it is set before Run loads the first model.
		OnDisagreement: func(d inspection.Disagreement) { n.jobs.containments.ReportDisagreement(n.cfg.Name(), d) },
	}, runtime, repo, n.cfg.Name(), n.log, n.reg)
	if err != nil {
		return err
	}
	n.onClose(func(context.Context) error { return n.engine.Close() })
	n.served = catalog.NewServedModels(n.engine, repo, n.cfg.Models.Serve, n.log)
	files := catalog.Config{Node: n.cfg.Name(), Dir: n.cfg.Recipes.Dir, Memory: n.catalogMemory()}
	n.catalog = catalog.New(files, n.engine, repo, n.store, n.plant, n.log)
	n.testSetKeeper.SetReleaseRules(n.catalog)
	n.testSetKeeper.SetModels(repo.List)
	n.versions = catalog.NewVersions(n.catalog, n.models, modelPeers{n})
	return nil
}

func (n *Node) openPipeline(context.Context) error {
	cfg := pipeline.Default()
	c := n.cfg.Pipeline
	cfg.Node = n.cfg.Name()
	cfg.InFlight = c.InFlight
	cfg.PoisonAttempts = c.PoisonAttempts
	cfg.CommitGroup = c.CommitGroup
	cfg.KeepSimulated = n.cfg.Images.KeepSimulated
	cfg.Now = n.store.WallClock
	cfg.Recorded = func(job *inspection.Job, r inspection.Result, image *inspection.Buffer) {
		n.liveFrames.Recorded(job, r, image)
		n.freeRunning.note(job, r.Image)
	}
	n.capacity = n.newCapacityMeter() //nolint:contextcheck // its probes of peers end with the router
	cfg.Answered = n.capacity.Observe
	cfg.Excesses = n.engine.Excesses
	cfg.IsDuplicate = n.store.TakeDuplicate
	cfg.Challenges = n.store
	cfg.InSetup = n.store.InSetup
	cfg.Collects = n.testSetKeeper.Collects
	cfg.CutOff = n.cutOff.refusal
	cfg.SharedStore = n.journal != nil
	inspector := n.inspector()
	coordinator, err := pipeline.New(cfg, inspector, withFailpoint(n.recorder()), imageSink{n.images}, n.log, n.reg)
	if err != nil {
		return err
	}
	n.pipeline = coordinator
	n.onClose(coordinator.Close)
	return nil
}

// imageSink lets the pipeline hand images to the store.
type imageSink struct{ *images.Store }

func (p imageSink) Keep(c pipeline.PendingImage) {
	p.Store.Keep(images.Pending(c))
}

func (n *Node) onClose(f func(context.Context) error) {
	n.closers = append(n.closers, f)
}

// GRPCAddr returns the address on which the node takes frames and calls.
func (n *Node) GRPCAddr() string { return n.server.GRPCAddr() }

// HTTPAddr returns the address of the HTTP server, which serves health probes, metrics and images.
func (n *Node) HTTPAddr() string { return n.server.HTTPAddr() }

// ClusterAddr returns the gossip address, or "" for a standalone node.
func (n *Node) ClusterAddr() string {
	if n.members == nil {
		return ""
	}
	return n.members.Addr()
}

// publishAddresses writes the node's listening addresses to a file in the data directory. Close removes the file. A
// failure is only logged, because a full disk must not keep a node from starting.
func (n *Node) publishAddresses(context.Context) error {
	dir := n.cfg.Node.DataDir
	bound := addressfile.Addresses{GRPC: n.GRPCAddr(), HTTP: n.HTTPAddr(), Cluster: n.ClusterAddr()}
	if err := errors.Join(addressfile.Remove(dir), addressfile.Write(dir, bound)); err != nil {
		n.log.Warn(addressfile.Name+" cannot be written: take the addresses from the entry 'node is up'", "error", err)
		return nil
	}
	n.onClose(func(context.Context) error { return addressfile.Remove(dir) })
	return nil
}

// Run reads the recipes, then serves until ctx ends or a listener fails. In the background it loads the recipes' models
// and watches the recipe files. Call Run only once, and wait for it to return before calling Close.
func (n *Node) Run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	var work sync.WaitGroup
	defer work.Wait()
	defer stop()
	n.log.Info("node is up", "node", n.cfg.Name(), "version", n.version,
		"grpc", n.GRPCAddr(), "http", n.HTTPAddr(), "cluster", n.ClusterAddr(), "data", n.cfg.Node.DataDir)
	if problem := n.takeover.Problem(); problem != "" {
		n.log.Warn(problem)
	}
	if err := imaging.CheckFastJPEG(); err != nil {
		n.log.Info("JPEGs are decoded by libjpeg alone, which gives the same pixels more slowly", "reason", err)
	}
	work.Go(func() { n.catalog.Run(ctx, n.cfg.Recipes.ScanEvery) })
	work.Go(func() {
		n.runEverySecond(ctx, "parts that stay incomplete cannot be closed", n.closeParts)
	})
	work.Go(func() {
		publish := n.whenChanged(store.TopicChallenges, n.store.PublishSuspects)
		n.runEverySecond(ctx, "no messages are sent about suspect parts", publish)
	})
	work.Go(func() {
		n.runEverySecond(ctx, "clock changes are not being detected", n.store.WatchClock)
	})
	work.Go(func() { n.syncClockOffsets(ctx) })
	work.Go(func() { n.keepSavingSeen(ctx) })
	if n.journal != nil {
		work.Go(func() { n.jobs.poll(ctx) })
		work.Go(func() { n.followRevisions(ctx) })
	}
	work.Go(func() { n.models.Run(ctx) })
	work.Go(func() { n.versions.Run(ctx) })
	work.Go(func() { n.stations.Run(ctx) })
	work.Go(func() { n.followChallenges(ctx) })
	n.startSetupTasks(ctx, &work)
	n.startAuditTasks(ctx, &work)
	n.startSettingsTasks(ctx, &work)
	n.startStatsFlush(ctx, &work)
	n.startAccessTasks(ctx, &work)
	n.startSharedRecordSync(ctx, &work)
	for _, f := range n.features {
		if f.Run != nil {
			work.Go(func() { f.Run(ctx) })
		}
	}
	if n.members != nil {
		work.Go(func() {
			n.runEverySecond(ctx, "the database does not list this node", n.followDirectory)
		})
		work.Go(func() { n.advertiseReady(ctx) })
		work.Go(func() { n.renewDependencies(ctx) })
		work.Go(func() { n.runEverySecond(ctx, "", n.checkStandby) })
		n.startFencingTokenGossip(ctx, &work)
		n.watchCutOff(ctx, &work)
	}
	// Wait until the recipe files have been read once. Otherwise a camera's first frames would find no recipe.
	select {
	case <-n.catalog.Scanned():
	case <-ctx.Done():
		return nil
	}
	n.welcome(ctx, &work)
	untilDrained, drained := context.WithCancel(context.WithoutCancel(ctx))
	defer drained()
	work.Go(func() { n.served.Run(untilDrained) })
	served := make(chan error, 1)
	//nolint:contextcheck // Close ends it, when what is in flight is answered
	work.Go(func() { served <- n.server.Serve() })
	work.Go(func() { notifySystemd(ctx, n.log, n.probeLocks) })
	select {
	case err := <-served:
		return err
	case <-ctx.Done():
	}
	n.log.Info("draining: answering accepted frames", "at_most", drainTimeout)
	if n.members != nil {
		n.members.SetDraining()
	}
	drain, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTimeout)
	defer cancel()
	return n.server.Close(drain)
}

// Close closes the components in the reverse order of their opening. It may be called again.
func (n *Node) Close(ctx context.Context) error {
	n.closeOnce.Do(func() {
		var errs []error
		for i := len(n.closers) - 1; i >= 0; i-- {
			errs = append(errs, n.closers[i](ctx))
		}
		n.closeErr = errors.Join(errs...)
	})
	return n.closeErr
}

// Run creates a node, runs it until ctx ends, and closes it. The node should have the process to itself, because Run
// tunes the Go scheduler. If camerasDir is set, Run also starts a camera agent in that folder.
func Run(ctx context.Context, cfg config.Config, version, camerasDir string, log *slog.Logger) error {
	cfg.Inference.Threads = TuneScheduler(cfg.Inference.Threads, log)
	n, err := newNode(ctx, cfg, version, camerasDir, log)
	if err != nil {
		return err
	}
	if camerasDir == "" {
		err = n.Run(ctx)
	} else {
		err = n.runWithAgent(ctx)
	}
	end, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTimeout)
	defer cancel()
	return errors.Join(err, n.Close(end))
}
