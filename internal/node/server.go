package node

import (
	"cmp"
	"context"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/report/export"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/server/ingest"
	"github.com/assay-vision/assay/web"
)

// serverConfig returns the server's configuration, without the admin socket.
func serverConfig(c config.Config) server.Config {
	sc := server.Default()
	l := c.Limits
	sc.Node = c.Name()
	sc.GRPCAddress = c.Listen.GRPC
	sc.Socket = c.Listen.Socket
	sc.HTTPAddress = c.Listen.HTTP
	sc.AlwaysAuth = c.Access.Always()
	sc.Pprof = c.Listen.Pprof
	sc.Hosts = c.Listen.AllHosts()
	sc.PublicHost = c.Listen.PublicHost
	sc.MaxFrameBytes = int(l.FrameBytes)
	sc.MaxPixels = int64(l.FramePixels)
	sc.MaxModelBytes = int64(c.Models.UploadBytes)
	sc.Credits = cmp.Or(l.StreamCredits, sc.Credits)
	sc.InFlightBytes = int64(l.InFlightBytes)
	sc.MaxStreams = l.Streams
	sc.CredentialStreams = l.CredentialStreams
	sc.CredentialBytes = int64(l.CredentialBytes)
	return sc
}

func (n *Node) openServer(ctx context.Context) (err error) {
	if n.jobs, err = newJobOrders(ctx, n.store); err != nil {
		return err
	}
	if err := n.openAlarms(ctx); err != nil {
		return err
	}
	sc := serverConfig(n.cfg)
	sc.Control = n.controlSocket()
	sc.AgentPort = n.agentDir != ""
	if err := configureProxy(&sc.Proxy, n.cfg); err != nil {
		return err
	}
	deps := server.Deps{
		Pipeline:   n.pipeline,
		Credits:    n.creditsFor,
		Stamp:      n.stamp,
		Belts:      belts{n},
		Catalog:    n.catalog,
		Versions:   n.versions,
		JobOrders:  n.jobs,
		Status:     n,
		Cluster:    clusterView{n},
		Page:       web.Handler(),
		Cameras:    n.cameras,
		Leases:     leases{n},
		PeerEngine: n.peerEngine(),
		PeerWriter: n.peerWriter(),
		PeerState:  ingest.PeerState{Contact: n.store.Contact, Unrecorded: n.pipeline.Unrecorded},
		Log:        n.log,
		Metrics:    n.reg,
	}
	deps.Access = n.access
	deps.AwaitsTakeover = n.takeover.Pending
	n.firstAdmin = n.newFirstAdmin()
	deps.FirstAdmin = n.firstAdmin
	deps.SSOGroups = n.ssoGroups
	deps.Audit = n.audit
	deps.Served = n.served
	if n.certs != nil { // avoid storing a typed nil in the interface
		deps.Certificates = n.certs
	}
	deps.NodesBehind = n.store.NodesBehind
	deps.Challenges = n.store
	deps.Modes = n.store
	deps.Directory = newStationDirectory(n)
	records := n.store.WithRefusals()
	deps.Statistics = records
	deps.Calendar = n.calendar
	deps.Settings = plantSettings{n.settings, n}
	deps.Recording = n.recordingStatus
	if n.journal != nil {
		deps.AdmitCall = n.journal.AdmitCall
	}
	deps.Started = n.hasStarted
	deps.ReadyFlags = n.stationsInUse
	if n.localCerts != nil {
		deps.LocalPeers = n.localCerts
	}
	deps.Results = records
	deps.Parts = records
	deps.Stored = n.store
	deps.Interlock = n.checkInterlock
	deps.Details = n.partDetails()
	deps.Images = n.imageSource()
	deps.Stations = n.stationRouter()
	deps.Modbus = n.serveModbus
	deps.Queue = records
	deps.Exporter = export.New(records, deps.Images)
	n.openFeatures(deps.Images, deps.Directory)
	srv, err := server.New(sc, deps, n.features...) //nolint:contextcheck // its goroutines end with Close
	if err != nil {
		return err
	}
	n.server = srv
	n.onClose(srv.Close)
	return nil
}
