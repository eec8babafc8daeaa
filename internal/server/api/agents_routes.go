package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/agents"
	"github.com/assay-vision/assay/internal/server/transport"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// agentReadTimeout bounds a command that changes nothing.
	agentReadTimeout = 30 * time.Second
	// agentChangeTimeout lets a camera start twice: with a refused change, and without it.
	agentChangeTimeout = 100 * time.Second
)

func (s *AgentService) registerRoutes(mux transport.Router) {
	mux.Handle("GET /v1/agents", withoutBody(s.Errors, s.handleList))
	mux.Handle("GET /v1/agents/{id}/devices", withoutBody(s.Errors, s.handleDevices))
	mux.Handle("GET /v1/agents/{id}/cameras/{name}/preview", withoutBody(s.Errors, s.handlePreview))
	mux.Handle("GET /v1/agents/{id}/cameras/{name}/settings", withoutBody(s.Errors, s.handleSettings))

	post := func(pattern string, h http.Handler) { mux.Handle(pattern, longRunning(s.Errors, h)) }
	post("POST /v1/agents/{id}/cameras", withBody(s.Errors, "name, line, station and source", s.handleAdd))
	post("POST /v1/agents/{id}/cameras/{name}/settings", withBody(s.Errors, "settings",
		func(r *http.Request, body *assayv1.ChangeCameraRequest) (*assayv1.CameraActionResponse, error) {
			change := &assayv1.AgentCommand_Change{Change: cmp.Or(body.GetSettings(), &assayv1.CameraChange{})}
			return s.act(r, "camera.change", &assayv1.AgentCommand{Action: change}, body)
		}))
	post("POST /v1/agents/{id}/cameras/{name}/trigger", withBody(s.Errors, "inProduction and reason",
		func(r *http.Request, body *assayv1.CameraActionRequest) (*assayv1.CameraActionResponse, error) {
			trigger := &assayv1.AgentCommand_Trigger{Trigger: true}
			return s.act(r, "camera.trigger", &assayv1.AgentCommand{Action: trigger}, body)
		}))
	post("POST /v1/agents/{id}/cameras/{name}/remove", withBody(s.Errors, "inProduction and reason",
		func(r *http.Request, body *assayv1.CameraActionRequest) (*assayv1.CameraActionResponse, error) {
			remove := &assayv1.AgentCommand_Remove{Remove: true}
			return s.act(r, "camera.remove", &assayv1.AgentCommand{Action: remove}, body)
		}))
}

func (s *AgentService) inSetup(line, station string) bool {
	return s.InSetup != nil && s.InSetup(line, station)
}

// credentialOf returns the limits within which an agent may have cameras.
func credentialOf(a *assayv1.AttachedAgent) access.Principal {
	return access.Principal{Name: "the agent", Lines: a.GetLines(), Station: a.GetStation(), Camera: a.GetCamera()}
}

// covers reports whether a credential reaches a line and a station. An empty name stands for any that it reaches.
func covers(p access.Principal, line, station string) bool {
	return (line == "" || p.CanAccessLine(line)) && (station == "" || cmp.Or(p.Station, station) == station)
}

// confine takes from an agent what the caller may not see, and reports whether anything is left. A caller who sees only
// some of its cameras may not add one: that could take the device of another line.
func confine(who access.Principal, attached *assayv1.AttachedAgent) bool {
	a := attached.GetAgent()
	all := len(a.GetCameras())
	a.Cameras = slices.DeleteFunc(a.Cameras, func(c *assayv1.AgentCamera) bool {
		return !who.CanAccessLine(c.GetLine())
	})
	sharesLine := len(attached.GetLines()) == 0 || slices.ContainsFunc(attached.GetLines(), who.CanAccessLine)
	if len(a.GetCameras()) < all || !sharesLine {
		a.CanAdd = false
		a.Problem = ""
	}
	return a.GetCanAdd() || len(a.GetCameras()) > 0
}

func (s *AgentService) handleList(r *http.Request) (*assayv1.ListAgentsResponse, error) {
	var line, station string
	err := readQuery(r.URL.RawQuery, map[string]func(string) error{
		"line":    textField(&line),
		"station": textField(&station),
	})
	if err != nil {
		return nil, err
	}
	line = inspection.CleanName(line)
	station = inspection.CleanName(station)
	who := access.Caller(r.Context())
	all, unreachable := s.attachedAnywhere(r.Context())
	resp := &assayv1.ListAgentsResponse{
		Unreachable: unreachable,
		Setup:       who.CanAccessLine(line) && s.inSetup(line, station),
	}
	for _, attached := range all {
		if !confine(who, attached) {
			continue
		}
		a := attached.GetAgent()
		a.Cameras = slices.DeleteFunc(a.Cameras, func(c *assayv1.AgentCamera) bool {
			return cmp.Or(line, c.GetLine()) != c.GetLine() || cmp.Or(station, c.GetStation()) != c.GetStation()
		})
		a.CanAdd = a.GetCanAdd() && covers(who, line, station) && covers(credentialOf(attached), line, station)
		if a.GetCanAdd() || len(a.GetCameras()) > 0 {
			resp.Agents = append(resp.Agents, a)
		}
	}
	slices.SortFunc(resp.Agents, func(a, b *assayv1.Agent) int {
		return cmp.Or(cmp.Compare(a.GetHost(), b.GetHost()), cmp.Compare(a.GetId(), b.GetId()))
	})
	return resp, nil
}

// findAgent returns the agent in a request's path, as its caller may see it.
func (s *AgentService) findAgent(r *http.Request) (*assayv1.AttachedAgent, error) {
	id := r.PathValue("id")
	node := agents.NodeOf(id)
	if node != s.Node &&
		!slices.ContainsFunc(s.peers(), func(m inspection.MemberStatus) bool { return m.Name == node }) {
		return nil, agents.NotFound(id)
	}
	list, err := s.attachedAt(r.Context(), node)
	if err != nil {
		return nil, err
	}
	for _, a := range list {
		if a.GetAgent().GetId() == id && confine(access.Caller(r.Context()), a) {
			return a, nil
		}
	}
	return nil, agents.NotFound(id)
}

// findOpenAgent is findAgent for an agent to which the caller may add cameras.
func (s *AgentService) findOpenAgent(r *http.Request) (*assayv1.AttachedAgent, error) {
	a, err := s.findAgent(r)
	if err == nil && !a.GetAgent().GetCanAdd() {
		return nil, fmt.Errorf("%w: the agent also serves other lines or nodes: ask an engineer for all lines, "+
			"or edit its file", inspection.ErrForbidden)
	}
	return a, err
}

// address directs a command to the camera in a request's path.
func (s *AgentService) address(r *http.Request, c *assayv1.AgentCommand) error {
	a, err := s.findAgent(r)
	if err != nil {
		return err
	}
	for _, camera := range a.GetAgent().GetCameras() {
		if camera.GetName() == r.PathValue("name") {
			c.Line = camera.GetLine()
			c.Station = camera.GetStation()
			c.Camera = camera.GetName()
			return nil
		}
	}
	return fmt.Errorf("camera %q: %w", r.PathValue("name"), inspection.ErrNotFound)
}

// read sends a command that changes nothing. The agent carries it out even if the caller leaves, so it stays pending.
// Otherwise callers who leave could fill the agent's link, and a PLC's trigger would wait behind their previews.
func (s *AgentService) read(r *http.Request, c *assayv1.AgentCommand) (*assayv1.AgentReply, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), agentReadTimeout)
	defer cancel()
	return abortOnDrain(ctx, s.Drain, func(ctx context.Context) (*assayv1.AgentReply, error) {
		return s.call(ctx, r.PathValue("id"), c)
	})
}

func (s *AgentService) handleDevices(r *http.Request) (*assayv1.ListDevicesResponse, error) {
	if _, err := s.findOpenAgent(r); err != nil {
		return nil, err
	}
	reply, err := s.read(r, &assayv1.AgentCommand{Action: &assayv1.AgentCommand_Discover{Discover: true}})
	return reply.GetDevices(), err
}

func (s *AgentService) handleSettings(r *http.Request) (*assayv1.CameraSettings, error) {
	c := &assayv1.AgentCommand{Action: &assayv1.AgentCommand_GetSettings{GetSettings: true}}
	if err := s.address(r, c); err != nil {
		return nil, err
	}
	reply, err := s.read(r, c)
	return reply.GetSettings(), err
}

func (s *AgentService) handlePreview(r *http.Request) (*assayv1.CameraPreview, error) {
	request := &assayv1.GetPreviewRequest{}
	err := readQuery(r.URL.RawQuery, map[string]func(string) error{
		"after":  textField(&request.After),
		"region": rectField(&request.Region),
		"zoom":   rectField(&request.Zoom),
	})
	if err != nil {
		return nil, err
	}
	request.After = strings.ToValidUTF8(request.GetAfter(), "") // or it could not be sent
	c := &assayv1.AgentCommand{Action: &assayv1.AgentCommand_Preview{Preview: request}}
	if err := s.address(r, c); err != nil {
		return nil, err
	}
	reply, err := s.read(r, c)
	return reply.GetPreview(), err
}

func rectField(field **assayv1.PixelRect) func(string) error {
	return func(v string) error {
		r := &assayv1.PixelRect{}
		_, err := fmt.Sscanf(v, "%d,%d,%d,%d", &r.X, &r.Y, &r.Width, &r.Height)
		if err != nil || r.GetWidth() < 1 || r.GetHeight() < 1 {
			return fmt.Errorf("%w: write x,y,width,height in pixels", inspection.ErrInvalid)
		}
		*field = r
		return nil
	}
}

func (s *AgentService) handleAdd(
	r *http.Request,
	body *assayv1.AddCameraRequest,
) (*assayv1.CameraActionResponse, error) {
	key := inspection.FrameKey{
		Line:    inspection.CleanName(body.GetLine()),
		Station: inspection.CleanName(body.GetStation()),
		Camera:  body.GetName(),
	}
	if key.Line == "" || key.Station == "" || key.Camera == "" || body.GetSource() == nil {
		return nil, fmt.Errorf("%w: give name, line, station and source", inspection.ErrInvalid)
	}
	_, err := allowedLines(r.Context(), []string{key.Line})
	err = cmp.Or(err, inspection.ValidName("line", key.Line), inspection.ValidName("station", key.Station),
		inspection.ValidName("name", key.Camera))
	if err != nil {
		return nil, err
	}
	a, err := s.findOpenAgent(r)
	if err != nil {
		return nil, err
	}
	if err := credentialOf(a).CheckCamera(key); err != nil {
		return nil, err
	}
	return s.change(r, "camera.add", &assayv1.AgentCommand{
		Line:    key.Line,
		Station: key.Station,
		Camera:  key.Camera,
		Action:  &assayv1.AgentCommand_Add{Add: body.GetSource()},
	}, body)
}

// confirmation is what the bodies of all changes have.
type confirmation interface {
	GetInProduction() bool
	GetReason() string
	GetBy() string
}

// productionRisks says, by audit action, what a change does to a station in production.
var productionRisks = map[string]string{
	"camera.add":     "each image of a new camera counts as a part at once",
	"camera.change":  "parts that pass while the camera restarts are not inspected",
	"camera.trigger": "the image counts as a part",
	"camera.remove":  "parts are no longer seen by this camera",
}

// act is change for the camera in a request's path.
func (s *AgentService) act(
	r *http.Request,
	action string,
	c *assayv1.AgentCommand,
	body confirmation,
) (*assayv1.CameraActionResponse, error) {
	if err := s.address(r, c); err != nil {
		return nil, err
	}
	return s.change(r, action, c, body)
}

// change sends a command that affects a station, and records it in the audit log.
func (s *AgentService) change(
	r *http.Request,
	action string,
	c *assayv1.AgentCommand,
	body confirmation,
) (*assayv1.CameraActionResponse, error) {
	if err := validateAuthor(cmp.Or(body.GetBy(), "nobody"), body.GetReason()); err != nil {
		return nil, err
	}
	setup := s.inSetup(c.GetLine(), c.GetStation())
	if !setup && (!body.GetInProduction() || strings.TrimSpace(body.GetReason()) == "") {
		return nil, fmt.Errorf("%w: station %s/%s is in production, where %s: switch it to setup mode, "+
			"or confirm with inProduction and a reason",
			inspection.ErrRefused, c.GetLine(), c.GetStation(), productionRisks[action])
	}

	// A caller who leaves does not undo the change, so the entry must not depend on that caller.
	detached := context.WithoutCancel(r.Context())
	ctx, cancel := context.WithTimeout(detached, agentChangeTimeout)
	defer cancel()
	reply, err := abortOnDrain(ctx, s.Drain, func(ctx context.Context) (*assayv1.AgentReply, error) {
		return s.call(ctx, r.PathValue("id"), c)
	})
	entry := inspection.AuditEntry{
		Action:  action,
		Subject: c.GetLine() + "/" + c.GetStation() + "/" + c.GetCamera(),
		Before:  truncateAudit(reply.GetBefore()),
		After:   truncateAudit(reply.GetAfter()),
		Reason:  body.GetReason(),
		Actor:   inspection.Actor{Name: body.GetBy()},
	}
	switch {
	case errors.Is(err, inspection.ErrNotFound), errors.Is(err, inspection.ErrOverloaded):
		return nil, err
	case setup && (c.GetTrigger() || reply != nil && entry.Before == entry.After): // it has left no trace
		return &assayv1.CameraActionResponse{}, err
	case reply == nil:
		entry.Detail = "the agent did not answer, so it is unknown whether it was carried out"
	case err != nil:
		entry.Detail = "the agent or the camera refused it"
	case !setup:
		entry.Detail = "in production, where " + productionRisks[action]
	}
	s.Audit.Record(detached, entry)
	return &assayv1.CameraActionResponse{}, err
}

// truncateAudit bounds what an agent can write into the audit log.
func truncateAudit(text string) string {
	const limit = 8 << 10
	return strings.ToValidUTF8(strings.ReplaceAll(text[:min(len(text), limit)], "\x00", ""), "")
}
