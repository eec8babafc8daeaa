package server_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/addon"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/editor"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/node/activity"
	"github.com/assay-vision/assay/internal/node/backup"
	"github.com/assay-vision/assay/internal/optimize"
	"github.com/assay-vision/assay/internal/plant/binding"
	"github.com/assay-vision/assay/internal/plant/calibration"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/plant/draft/draftservice"
	"github.com/assay-vision/assay/internal/plant/ioconfig"
	"github.com/assay-vision/assay/internal/plant/plcports"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/quality/archive"
	"github.com/assay-vision/assay/internal/quality/containment"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/study"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/report/production"
	"github.com/assay-vision/assay/internal/report/spc"
	"github.com/assay-vision/assay/internal/report/webhooks"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/beltteach"
	"github.com/assay-vision/assay/internal/teach/collection"
	"github.com/assay-vision/assay/internal/teach/thresholds"
	"github.com/assay-vision/assay/models"
)

// allFeatures returns all optional API services, backed by st. The services lack some dependencies, so a write request
// may pass validation and then fail.
func allFeatures(t *testing.T, st *store.Store) []api.Feature {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	noModels, err := models.Open(models.Dir(t.TempDir()))
	noError(t, err)
	sets := testset.New(testSets(st), fakeImages{})
	replays := replay.New(
		replay.Deps{Store: replay.SQLStore{Store: st}, Catalog: noRecipes{}, TestSets: sets, Log: log},
	)
	plant, err := revisions.Open(t.Context(), st, t.TempDir(), log)
	noError(t, err)
	bindings, err := binding.Open(t.Context(), st, plant, calibration.NewRevisions(plant), log)
	noError(t, err)
	takeover, err := backup.OpenTakeover(t.TempDir())
	noError(t, err)
	backupDeps := backup.Deps{Pinned: func() []string { return nil }, Takeover: takeover}
	echo := echoRecipe{&fakeCatalog{ready: true}}
	return []api.Feature{
		sets.Feature(log),
		replays.Feature(),
		addon.New(addon.Deps{Plant: plant}).Feature(),
		teach.New(teach.Deps{Models: noModels}).Feature(),
		optimize.New(optimize.Deps{Catalog: noPlant{}, Models: noModels}).Feature(),
		beltteach.New(beltteach.Deps{Log: log}).Feature(),
		editor.New(editor.Deps{}).Feature(),
		draftservice.Feature(st, nil),
		thresholds.New(thresholds.Deps{Parts: echoService{}, Catalog: echo}).Feature(),
		collection.Feature(collection.Deps{Catalog: noVersions{}, Sets: sets}),
		alarmFeature(t, st),
		deliveryFeature(t, st),
		webhooks.Feature(webhooks.Deps{Current: func() (none config.Delivery, _ int) { return none, 0 }}),
		containment.New(st, replays, nil, log).Feature(),
		calibration.NewRevisions(plant).Feature(st, testset.ReaderOf(fakeImages{})),
		bindings.Feature(nil, func(string) []inspection.CameraConn { return nil }),
		study.Feature(st, sets, fakeImages{}),
		spc.Feature(st, noRecipes{}),
		plcports.New(plcports.Deps{Plant: plant, Nodes: func() []string { return nil }}).Feature(),
		ioconfig.New(ioconfig.Deps{Plant: plant, Takeover: takeover.Problem}).Feature(),
		production.Feature(st, plant, noStations{}, nil),
		archive.Feature(st, nil, nil, noModels, sets),
		backup.Feature(config.Config{Node: config.Node{DataDir: t.TempDir()}}, backupDeps, log),
		takeover.Feature("node", backup.Credentials{}),
		activity.Feature(activity.Deps{Peers: func() []string { return nil }}),
	}
}

type noStations struct{ api.StationDirectory }

func (noStations) Station(context.Context, string, string) (none readiness.StationInfo, _ error) {
	return none, inspection.ErrNotFound
}

type noVersions struct{ collection.Catalog }

func (noVersions) Version(context.Context, string, string) (none draft.Version, _ error) {
	return none, inspection.ErrUnknownRecipe
}

type noPlant struct{ optimize.Catalog }

func (noPlant) Sync(context.Context) error { return nil }

type noRecipes struct{ replay.Catalog }

func (noRecipes) Recipes() []inspection.RecipeStatus { return nil }

func (noRecipes) WithoutGoldenDefect() []inspection.ModelRef { return nil }

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestCallWithoutARightDoesNotStart(t *testing.T) {
	service := &grpc.ServiceDesc{ServiceName: "assay.v1.New", Methods: []grpc.MethodDesc{{MethodName: "Call"}}}
	for call, mount := range map[string]func(*api.Host){
		"/assay.v1.New/Call": func(h *api.Host) { h.GRPC.RegisterService(service, nil) },
		"GET /v1/new":        func(h *api.Host) { h.HTTP.Handle("GET /v1/new", http.NotFoundHandler()) },
	} {
		_, err := server.New(loopbackConfig(), minimalDeps(), api.Feature{Mount: mount})
		if !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), "no access rule for "+call) {
			t.Errorf("got %v, want ErrInvalid that names %s", err, call)
		}
	}
}
