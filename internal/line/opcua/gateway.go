// Package opcua shows the PLC handshake of armed stations in an OPC UA address space. It calls nodes by gRPC, and keeps
// no state that matters: a restarted gateway shows the same slots. It does not know the library that serves OPC UA.
package opcua

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/line/opcua/ua"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// NamespaceURI is that of namespace 2, which has the stations.
const NamespaceURI = "urn:assay:stations"

const (
	namespace = 2
	// pollEvery is how often stations, alarms and users are read.
	pollEvery = time.Second
)

// Config says which nodes a gateway asks, and what it shows.
type Config struct {
	// Nodes are connections to the nodes, in the order to try.
	Nodes []grpc.ClientConnInterface
	// NodeTimeout is how long a node may be silent before its values are void.
	NodeTimeout time.Duration
	// Anonymous gives sessions without a user the rights of the gateway's own credential.
	Anonymous bool
	// CheckCertificate is that of ua.Guard.
	CheckCertificate func(chain []byte) ua.Status
	// Expiring returns the certificates of which the nodes shall warn. It may be nil.
	Expiring func() []*x509.Certificate
	// Faces add to the nodes of each station.
	Faces []Face
	Log   *slog.Logger
}

// Face adds nodes for a new station. It and its View run on the server's goroutine.
type Face func(ua.Space, *Station) (View, error)

// View shows a station's state, which is nil when it is void. results are the slots with a new or changed verdict.
type View func(state *assayv1.HandshakeState, results []*assayv1.HandshakeSlot)

// Gateway connects a server to the nodes. It is that server's ua.Guard.
type Gateway struct {
	cfg    Config
	server ua.Server
	nodes  *nodes
	ctx    context.Context // ends with Close
	stop   context.CancelFunc
	tasks  sync.WaitGroup

	evicted atomic.Pointer[assayv1.ReportEvictionRequest] // the latest

	// Only the server's goroutine uses these.
	stations map[ua.NodeID]*Station
	lines    map[string]bool
	users    map[ua.Session]*user

	evictionLogged time.Time
}

var _ ua.Guard = (*Gateway)(nil)

// New starts a gateway, before its server runs. Stations appear when a node names them.
func New(ctx context.Context, cfg Config, server ua.Server) (*Gateway, error) {
	g := &Gateway{
		cfg:      cfg,
		server:   server,
		nodes:    &nodes{conns: cfg.Nodes},
		stations: map[ua.NodeID]*Station{},
		lines:    map[string]bool{},
		users:    map[ua.Session]*user{},
	}
	err := errors.Join(
		server.AddObject(ua.Object{
			ID:     id("Stations"),
			Parent: ua.ObjectsFolder,
			Name:   name("Stations"),
			Type:   ua.FolderType,
		}),
		addEventTypes(server),
	)
	if err != nil {
		return nil, err
	}
	ctx, g.stop = context.WithCancel(ctx)
	g.ctx = ctx
	g.tasks.Go(g.findStations)
	for _, node := range cfg.Nodes {
		g.tasks.Go(func() { g.reportEvictions(ctx, assayv1.NewHandshakeServiceClient(node)) })
		if cfg.Expiring != nil {
			g.tasks.Go(func() { g.reportExpiry(ctx, assayv1.NewHandshakeServiceClient(node)) })
		}
	}
	return g, nil
}

// Close ends all calls to nodes. Call it when the server no longer runs.
func (g *Gateway) Close() {
	g.stop()
	g.tasks.Wait()
}

// Expire voids the states that are too old. The server calls it before each turn, so that a gateway that was frozen
// itself serves none of them.
func (g *Gateway) Expire() {
	for _, s := range g.stations {
		if s.shown != nil && time.Since(s.shownAt) > g.cfg.NodeTimeout {
			s.show(nil, time.Now())
		}
	}
}

func (g *Gateway) findStations() {
	var trouble troubleLog
	for {
		ctx, cancel := context.WithTimeout(g.ctx, g.cfg.NodeTimeout)
		list, err := assayv1.NewHandshakeServiceClient(g.nodes).
			ListArmedStations(ctx, &assayv1.ListArmedStationsRequest{})
		cancel()
		switch {
		case g.ctx.Err() != nil:
			return
		case err != nil:
			g.nodes.next()
			trouble.report(g.cfg.Log, "no node answers: check that one runs, and the credential given with --as", err)
		case len(list.GetStations()) == 0:
			trouble.report(g.cfg.Log, "no station is served: add one of the credential's lines to arming.stations", nil)
		default:
			trouble = ""
			g.server.Do(func() { g.addStations(list.GetStations()) })
		}
		syncutil.Sleep(g.ctx, pollEvery)
	}
}

// addStations never removes one: its clients keep their subscriptions, and see bad values.
func (g *Gateway) addStations(list []*assayv1.ArmedStation) {
	for _, armed := range list {
		s := newStation(g, armed.GetLine(), armed.GetStation())
		if g.stations[s.ID("")] != nil {
			continue
		}
		g.stations[s.ID("")] = s
		if err := g.addStation(s); err != nil {
			s.log.Error("a station cannot be served", "err", err)
			continue
		}
		g.tasks.Go(s.follow)
		g.tasks.Go(s.followAlarms)
		g.tasks.Go(s.sendCommands)
	}
}

func (g *Gateway) addStation(s *Station) error {
	line := id(escape.Replace(s.Line) + "/")
	if !g.lines[s.Line] {
		g.lines[s.Line] = true
		folder := ua.Object{ID: line, Parent: id("Stations"), Name: name(s.Line), Type: ua.FolderType}
		if err := g.server.AddObject(folder); err != nil {
			return err
		}
	}
	if err := g.server.AddObject(ua.Object{ID: s.ID(""), Parent: line, Name: name(s.Name), Events: true}); err != nil {
		return err
	}
	for _, face := range append([]Face{addVariables, addInputs, addMethods, addResultEvents}, g.cfg.Faces...) {
		view, err := face(g.server, s)
		if err != nil {
			return err
		}
		if view != nil {
			s.views = append(s.views, view)
			view(nil, nil)
		}
	}
	return nil
}

// A slash separates the parts of a node's id, so one in a name is escaped.
var (
	escape   = strings.NewReplacer("%", "%25", "/", "%2F")
	unescape = strings.NewReplacer("%25", "%", "%2F", "/")
)

func id(text string) ua.NodeID { return ua.NodeID{Namespace: namespace, Name: text} }

func name(text string) ua.Name { return ua.Name{Namespace: namespace, Text: text} }

// troubleLog logs a lasting fault once.
type troubleLog string

func (t *troubleLog) report(log *slog.Logger, message string, err error) {
	now := troubleLog(fmt.Sprint(message, statusOf(err)))
	if now == *t {
		return
	}
	*t = now
	if err == nil {
		log.Warn(message)
	} else {
		log.Warn(message, "err", err)
	}
}
