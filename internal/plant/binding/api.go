package binding

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// recentResults is how many of a station's results are searched for the latest image of each camera.
const recentResults = 50

// Feature returns the hooks that plug the service into a node:
//   - An API for confirming that a recipe's settings, such as its scale, are right for a camera.
//   - A background task that saves the bindings between cameras and tools.
//   - Warnings about missing confirmations, and about cameras with automatic exposure or gain.
func (s *Service) Feature(rejudge Rejudge, cameras Cameras) api.Feature {
	return api.Feature{
		Mount: func(host *api.Host) {
			assayv1.RegisterBindingServiceServer(
				host.GRPC,
				handlers{Host: host, Service: s, rejudge: rejudge, cameras: cameras},
			)
		},
		Run: s.run,
		Warnings: func(ctx context.Context) []inspection.Problem {
			return append(s.warnings(ctx), s.autoBrightnessWarnings(cameras)...)
		},
	}
}

type handlers struct {
	assayv1.UnsafeBindingServiceServer
	*api.Host
	*Service
	rejudge Rejudge
	cameras Cameras
}

func (h handlers) ConfirmTools(
	ctx context.Context,
	r *assayv1.ConfirmToolsRequest,
) (*assayv1.ConfirmToolsResponse, error) {
	id := inspection.ResultID(r.GetResult())
	if err := api.ValidateID(id); err != nil {
		return nil, err
	}
	result, err := api.ScopeResults(h.store).Get(ctx, id)
	if err != nil {
		return nil, err
	}
	by := api.AuthorName(ctx, r.GetBy())
	if err := api.ValidateAuthor(by, ""); err != nil {
		return nil, err
	}
	confirmed, err := h.confirm(ctx, h.rejudge, &result, r.GetTrueValues(), by)
	if err != nil {
		return nil, err
	}
	behind := h.Behind.Warning(ctx)
	resp := &assayv1.ConfirmToolsResponse{Warning: behind.GetText(), NodesBehind: behind}
	for _, b := range confirmed {
		resp.Bindings = append(resp.Bindings, b.message(result.Frame.Recipe))
	}
	return resp, nil
}

func (h handlers) ListBindings(
	ctx context.Context,
	r *assayv1.ListBindingsRequest,
) (*assayv1.ListBindingsResponse, error) {
	resp := &assayv1.ListBindingsResponse{}
	names := h.recipesWithConstants()
	if len(names) == 0 || r.GetLine() == "" || r.GetStation() == "" || !access.Caller(ctx).CanAccessLine(r.GetLine()) {
		return resp, nil
	}
	for _, name := range names {
		automatic := namesAt(h.autoBrightnessCameras(name, h.cameras), r.GetLine(), r.GetStation())
		resp.AutoBrightnessCameras = append(resp.AutoBrightnessCameras, automatic...)
		holding, _ := h.survey(name)
		for _, b := range holding {
			if strings.HasPrefix(b.Camera, r.GetLine()+"/"+r.GetStation()+"/") {
				resp.Bindings = append(resp.Bindings, b.message(name))
			}
		}
	}
	page, err := h.store.List(ctx, inspection.Query{
		Line:      r.GetLine(),
		Station:   r.GetStation(),
		Simulated: inspection.SimulatedInclude,
		Limit:     recentResults,
	})
	seen := map[[2]string]bool{}
	for _, result := range page.Results {
		key := [2]string{result.Frame.Key.Camera, result.Frame.View}
		hasImage := result.Image.State == inspection.ImageKept || result.Image.State == inspection.ImagePending
		// Skip setup-mode frames without an image. Setup mode stores only some of a fast camera's images.
		isThinnedOut := result.Frame.Simulated && !hasImage
		if seen[key] || !isFromCamera(&result) || isThinnedOut {
			continue
		}
		seen[key] = true
		if m := h.unconfirmedImage(&result); hasImage && len(m.GetRegions()) > 0 {
			resp.Unconfirmed = append(resp.Unconfirmed, m)
		}
	}
	slices.SortFunc(resp.Unconfirmed, func(a, b *assayv1.UnconfirmedImage) int {
		return slices.Compare([]string{a.Camera, a.View}, []string{b.Camera, b.View})
	})
	return resp, err
}

// unconfirmedImage lists the regions of a result whose tools still need to be confirmed for the result's camera. A user
// confirms a tool with a known good part.
func (s *Service) unconfirmedImage(result *inspection.Result) *assayv1.UnconfirmedImage {
	f := &result.Frame
	r := s.active(f.Recipe)
	if r == nil {
		return nil
	}
	o := f.Optics()
	o.Calibration = s.choose(r, f.View, o, anyRevision)
	m := &assayv1.UnconfirmedImage{Result: string(result.ID), Recipe: r.Name, Camera: o.Camera, View: f.View}
	for _, t := range s.waiting(r, f, o) {
		for _, g := range toolRegions(r, f.View) {
			if g.Tool != t.subject.Tool {
				continue
			}
			region := &assayv1.UnconfirmedRegion{Name: g.Name, Tool: t.subject.toolName(), Cause: string(t.cause)}
			if proof := t.constants.Proof; proof.Stated {
				region.KnownValue = proof.Value
				region.Unit = proof.Unit
			}
			m.Regions = append(m.Regions, region)
		}
	}
	return m
}

// survey lists which cameras may use which tools of the named recipe. `holding` has the camera and tool pairs that are
// accepted, and `waiting` those that a person must still confirm. A camera is included if it is in the recipe's ledger,
// or recently sent this node a frame for the recipe.
func (s *Service) survey(name string) (holding ledger, waiting []toolState) {
	r := s.active(name)
	if r == nil {
		return nil, nil
	}
	s.lock()
	l := s.ledgerFor(r)
	// sensors records which area of its image sensor each camera uses. The key is {camera, view}.
	sensors := map[[2]string]string{}
	serials := map[string]string{}
	for from := range s.assessments {
		if from.recipe == name {
			sensors[[2]string{from.optics.Camera, namedView(r, from.view)}] = from.optics.Sensor
		}
		// Only a serial number that is still in the cache is recent. The camera may have gone to another node since.
		if from.serial == s.serials[from.optics.Camera] {
			serials[from.optics.Camera] = from.serial
		}
	}
	s.mu.Unlock()
	l = l.as(r)
	l.addSensors(sensors)
	for _, key := range slices.SortedFunc(maps.Keys(sensors), comparePairs) {
		o := inspection.Optics{Camera: key[0], Sensor: sensors[key]}
		o.Calibration = s.choose(r, key[1], o, anyRevision)
		s.lock()
		for _, t := range s.assess(r, key[1], o, serials[o.Camera]) {
			if t.binding.Values != "" && !t.isWithheld() {
				holding = append(holding, t.binding)
			}
			if t.cause != "" {
				waiting = append(waiting, t)
			}
		}
		s.mu.Unlock()
	}
	return holding, waiting
}

// addSensors records in `sensors` which area of its image sensor each camera last used. The map's key is {camera,
// view}.
func (l ledger) addSensors(sensors map[[2]string]string) {
	for _, b := range l {
		if key := [2]string{b.Camera, b.View}; b.dependsOnSensor() || sensors[key] == "" {
			sensors[key] = b.Sensor
		}
	}
}

func comparePairs(a, b [2]string) int { return slices.Compare(a[:], b[:]) }

// warnings returns a status warning for each of these problems:
//   - A tool's settings are waiting for a person to confirm them for a camera.
//   - A binding could not be saved.
//   - Two cameras both claimed to be a recipe's first camera.
func (s *Service) warnings(context.Context) (warnings []inspection.Problem) {
	for _, name := range s.recipesWithConstants() {
		_, waiting := s.survey(name)
		places := map[cause][]string{}
		for _, t := range waiting {
			places[t.cause] = append(places[t.cause], t.subject.toolName()+" at "+t.subject.Camera)
		}
		for _, c := range slices.Sorted(maps.Keys(places)) {
			warnings = append(warnings, inspection.Problemf("TOOL_AWAITS_KNOWN_PART",
				"a tool of recipe %q is not confirmed (%s), because %s",
				name, strings.Join(slices.Compact(places[c]), ", "), explanations[c]).
				With("recipe", name).With("cause", c))
		}
	}
	s.lock()
	defer s.mu.Unlock()
	if s.saveErr != nil {
		warnings = append(warnings, inspection.Problemf("BINDING_NOT_SAVED",
			"a binding of a recipe to a camera is not saved yet: %v", s.saveErr))
	}
	return append(warnings, s.conflicts...)
}

func (b binding) message(recipe string) *assayv1.Binding {
	readings := proto.MapSlice(b.Readings, func(r reading) *assayv1.KnownPartReading {
		return &assayv1.KnownPartReading{Region: r.Region, Measured: r.Measured, TrueValue: r.Truth}
	})
	return &assayv1.Binding{
		Recipe: recipe,
		Tool:   b.toolName(),
		View:   b.View,
		Camera: b.Camera,
		Origin: string(b.Origin),
		By:     b.By,
		At:     proto.FromTime(b.At),

		ImageTaken: proto.FromTime(b.Taken),
		Readings:   readings,
	}
}
