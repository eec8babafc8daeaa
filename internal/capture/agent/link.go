package agent

import (
	"cmp"
	"context"
	"errors"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	announceInterval = time.Second
	attachTimeout    = 10 * time.Second
	// maxCommands limits how many commands from a node run at once on one control connection. Nodes do not exceed this
	// limit.
	maxCommands = 64
)

// link is the agent's control connection to a node. It reports the cameras' status and executes commands from the
// console. Frames use separate connections, so previews never queue behind frames. An agent has one link for each
// combination of node list and credential in its configuration.
type link struct {
	agent  *Agent
	target Camera // target supplies the node addresses and the credential. Its other fields are unused.
	key    string
	stop   context.CancelFunc
	peers  []string // peers lists the addresses of the cluster's other nodes, as last reported by a node.
}

// linkKey returns the key of a camera's control connection. Cameras with the same nodes and credential get the same
// key. The settings s need not be valid.
func (cfg *Config) linkKey(s Shared) string {
	if len(s.Nodes) == 0 {
		s.Nodes = cfg.Nodes
	}
	return strings.Join(s.Nodes, " ") + "\n" + cfg.resolvePath(cmp.Or(s.Credential, cfg.Credential))
}

// usesTopNodes reports whether the agent should connect to cfg.Nodes, or to the default address if that list is empty.
// It is false if nodes are configured only per camera, because whatever listens on the default address is then not to
// be trusted.
func (cfg *Config) usesTopNodes() bool {
	return len(cfg.Nodes) > 0 || cfg.Credential != "" || len(cfg.Cameras) == 0 ||
		slices.ContainsFunc(cfg.Cameras, func(c Camera) bool { return len(c.Nodes) == 0 && c.Credential == "" })
}

// updateLinks starts and stops the control connections to nodes to match cfg. It does not wait for them. Only Run's
// goroutine may call it.
func (a *Agent) updateLinks(ctx context.Context, cfg *Config, runners []*runner) {
	wanted := map[string]Camera{}
	for _, r := range runners {
		if r.cam.Err == nil {
			wanted[cfg.linkKey(r.cam.Shared)] = r.cam
		}
	}
	top := Camera{Shared: cfg.Shared}
	if err := top.readCredential(cfg); err != nil {
		a.log.Error("the console cannot add cameras here", "error", err)
	} else if cfg.usesTopNodes() {
		wanted[cfg.linkKey(cfg.Shared)] = top
	}
	for key, l := range a.links {
		if target, ok := wanted[key]; !ok || !reflect.DeepEqual(target.credential, l.target.credential) {
			l.stop()
			delete(a.links, key)
		}
	}
	for key, target := range wanted {
		if a.links[key] == nil {
			linked, stop := context.WithCancel(ctx)
			l := &link{agent: a, target: target, key: key, stop: stop}
			a.links[key] = l
			a.work.Go(func() { l.run(linked) })
		}
	}
}

// run keeps the control connection open until ctx ends, trying each known node in turn. It logs each outage once.
func (l *link) run(ctx context.Context) {
	cfg, _ := l.target.streamConfig(l.agent.client) // cannot fail: readCredential has already built these options
	log := l.agent.log
	for logged := false; ctx.Err() == nil; {
		var err error
		for _, addr := range slices.Concat(cfg.Addrs, l.peers) {
			err = l.serve(ctx, addr, cfg.DialOptions, func() {
				log.Info("the console shows this agent", "addr", addr)
				logged = false
			})
		}
		if err != nil && !logged && ctx.Err() == nil {
			log.Warn("the console does not show this agent", "error", noNodeError(err))
			logged = true
		}
		pause := retryOffline
		if code := status.Code(err); code == codes.Unauthenticated || code == codes.PermissionDenied {
			pause = retryInvalid
		}
		syncutil.Sleep(ctx, pause)
	}
}

// serve keeps a control connection to the node at addr until the stream breaks.
//
// If that node loses all its peers, the network may be partitioned, and the station's lease holder could be on the
// other side. serve then also connects to one of the lost peers, so that both sides can reach the agent.
func (l *link) serve(ctx context.Context, addr string, options []grpc.DialOption, attached func()) error {
	var work sync.WaitGroup
	defer work.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	attached = sync.OnceFunc(attached)
	// During a network partition, the agent also connects to a second node. leavePeer closes that connection, and is
	// nil at other times.
	var leavePeer context.CancelFunc
	return l.attach(ctx, addr, options, func(peers []string) {
		attached()
		switch {
		case len(peers) > 0:
			l.peers = peers
			if leavePeer != nil {
				leavePeer()
				leavePeer = nil
			}
		case leavePeer == nil:
			lost := slices.DeleteFunc(slices.Clone(l.peers), func(peer string) bool { return peer == addr })
			apart, leave := context.WithCancel(ctx)
			leavePeer = leave
			work.Go(func() { l.attachToAny(apart, lost, options) })
		}
	})
}

func (l *link) attachToAny(ctx context.Context, addrs []string, options []grpc.DialOption) {
	for ok := len(addrs) > 0; ok; ok = syncutil.Sleep(ctx, retryOffline) {
		for _, addr := range addrs {
			// Ignore the error. These nodes have left the cluster, so they are probably down, which the remaining nodes
			// already report.
			_ = l.attach(ctx, addr, options, func([]string) {})
		}
	}
}

// attach connects to one node and executes the node's commands until the stream breaks. It passes the addresses of the
// cluster's other nodes to onPeers, first on connecting and then after each update.
func (l *link) attach(ctx context.Context, addr string, options []grpc.DialOption, onPeers func([]string)) error {
	alive := grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 10 * time.Second})
	conn, err := proto.Connect(addr, append(slices.Clip(options), alive)...)
	if err != nil {
		return err
	}
	defer conn.Close()
	var work sync.WaitGroup
	defer work.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	giveUp := time.AfterFunc(attachTimeout, cancel)
	defer giveUp.Stop()
	stream, err := assayv1.NewAgentServiceClient(conn).Attach(ctx)
	if err != nil {
		return err
	}
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	giveUp.Stop()
	onPeers(first.GetPeers())

	out := &sender{link: l, stream: stream}
	work.Go(func() {
		for out.announce() == nil && syncutil.Sleep(ctx, announceInterval) {
		}
	})
	slots := make(chan struct{}, maxCommands)
	for {
		m, err := stream.Recv()
		if err != nil {
			return err
		}
		if m.GetCommand() == nil {
			onPeers(m.GetPeers())
			continue
		}
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
		work.Go(func() {
			defer func() { <-slots }()
			command := m.GetCommand()
			reply := l.execute(ctx, command)
			var err error
			// If the command changed a camera, send the new camera list before the reply. The node is then up to date
			// when the reply arrives.
			if reply.GetBefore() != reply.GetAfter() {
				err = out.announce()
			}
			if errors.Join(err, out.reply(reply)) != nil {
				cancel()
			}
		})
	}
}

// sender lets several goroutines send on a stream.
type sender struct {
	link *link

	mu     sync.Mutex
	stream assayv1.AgentService_AttachClient
}

func (s *sender) announce() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	announcement := &assayv1.AttachRequest_Announcement{Announcement: s.link.announcement()}
	return s.stream.Send(&assayv1.AttachRequest{Message: announcement})
}

func (s *sender) reply(r *assayv1.AgentReply) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stream.Send(&assayv1.AttachRequest{Message: &assayv1.AttachRequest_Reply{Reply: r}})
}

// view returns the current configuration, and the runners of the cameras that use this control connection.
func (l *link) view() (*Config, []*runner) {
	l.agent.mu.Lock()
	defer l.agent.mu.Unlock()
	cfg := l.agent.cfg
	return cfg, slices.DeleteFunc(slices.Clone(l.agent.runners), func(r *runner) bool {
		return cfg.linkKey(r.cam.Shared) != l.key
	})
}

// canAdd reports whether cameras may be added through this link. New cameras get the configuration file's top-level
// node addresses and credential, so only the link with those settings qualifies.
func (l *link) canAdd(cfg *Config) bool { return cfg.linkKey(cfg.Shared) == l.key }

func (l *link) announcement() *assayv1.Agent {
	cfg, runners := l.view()
	host, _ := os.Hostname() // The host name is only displayed, so an error does not matter.
	out := &assayv1.Agent{Host: validText(host), Version: l.agent.client.Name, CanAdd: l.canAdd(cfg)}
	l.agent.mu.Lock()
	out.Problem = validText(errorText(l.agent.problem))
	l.agent.mu.Unlock()
	for _, r := range runners {
		s := r.status()
		line, station := cfg.placeOf(r.cam)
		c := &assayv1.AgentCamera{
			Name:            s.Name,
			Line:            validText(line),
			Station:         validText(station),
			View:            validText(s.View),
			Recipe:          validText(s.Recipe),
			Kind:            s.Kind,
			Model:           s.Model,
			Serial:          s.Serial,
			Address:         validText(s.Address),
			State:           string(s.State),
			Problem:         validText(s.Problem),
			NodeProblem:     validText(s.NodeProblem),
			Session:         s.Session,
			Triggers:        s.Triggers,
			Simulated:       s.Simulated,
			FramesPerSecond: s.Rate,
			Frames:          s.Whole,
			Lost:            s.Lost,
		}
		if w := r.cam.Watch; w != nil && w.CSV == "" {
			c.SerialFromName = new(!w.NoSerial)
		}
		if ip := r.cam.RTSP; ip != nil && ip.Delay > 0 {
			c.Delay = proto.FromDuration(ip.Delay)
		}
		for _, v := range s.Recent {
			c.Recent = append(c.Recent, proto.FromVerdict(v.Verdict))
		}
		out.Cameras = append(out.Cameras, c)
	}
	return out
}

// placeOf returns a camera's line and station, even if its entry is invalid.
func (cfg *Config) placeOf(c Camera) (line, station string) {
	return cmp.Or(c.Line, cfg.Line), cmp.Or(c.Station, cfg.Station)
}

// validText replaces invalid UTF-8, which protobuf strings do not allow. Paths and camera responses may contain
// arbitrary bytes.
func validText(s string) string { return strings.ToValidUTF8(s, "?") }
