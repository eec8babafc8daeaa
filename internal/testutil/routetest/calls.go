package routetest

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/store/storetest"
	"github.com/assay-vision/assay/internal/testutil"
)

// routeCall is one request to a route.
type routeCall struct {
	route   string
	id      string // id replaces a placeholder in an HTTP path, such as {id} or {name}.
	query   string
	body    string // body is the request, normally in JSON. For gRPC, each line is one message.
	refusal string // substring of the expected error; empty if the call must succeed

	contentType string
	// `then`, if not nil, runs after a successful call, while the test's camera is still sending frames. If the call
	// created something, `then` can save its ID in routeWalker.made for later calls.
	then func(*routeWalker) error
}

// onlyReads matches the read-only routes. The test sends them anyRequest, unless largestCalls has a request for the
// route.
var onlyReads = regexp.MustCompile(
	`^GET |^/grpc\.|/(Get|List|Suggest|Watch|Server)\w*$|/Model(Ready|Metadata|Config)$|/Check(Interlock|Draft)$|/FindTaughtImage$`,
)

// anyRequest is a generic request that suits any gRPC method, because fields unknown to the method are discarded. It
// asks for the largest documented page size.
var anyRequest = `{"id": "` + seededID(1) + `", "name": "nobody", "line": "L1", "station": "S1", "serial": "SN0001", ` +
	`"recipe": "boards", "pageSize": 1000, "withImage": true, "units": true}`

// fixedSizeRoutes lists the write routes that are exempt from being tested with a large request. Most of them take only
// names and numbers, and change one record. An entry for a gRPC method also covers its HTTP route.
var fixedSizeRoutes = []string{
	"/assay.v1.AccessService/CreateAccount", "/assay.v1.AccessService/RemoveAccount",
	"/assay.v1.AccessService/CreateKey", "/assay.v1.AccessService/RevokeKey",
	"/assay.v1.AccessService/Invite", "/assay.v1.AccessService/JoinCluster", "/assay.v1.ClusterService/Forget",
	"/assay.v1.CertificateService/IssueCertificate", "/assay.v1.CertificateService/RevokeCertificate",
	"/assay.v1.CertificateService/ReplaceCA",
	"/assay.v1.ConveyorService/ReportWaiting", "/assay.v1.DeliveryService/Redeliver",
	"/assay.v1.AlarmService/ForgetCamera", "/assay.v1.TakeoverService/ConfirmTakeover",
	"/assay.v1.AlarmService/SetAlarmRules",
	"/assay.v1.WebhookService/AddWebhook", "/assay.v1.WebhookService/RemoveWebhook",
	// AcknowledgeAlarms runs only two SQL statements for each of at most 200 alarms.
	"/assay.v1.AlarmService/AcknowledgeAlarms",
	"/assay.v1.PartService/RecordRepair",
	"/assay.v1.ChallengeService/ResumeStation",
	"/assay.v1.ChallengeService/FreeSuspects",
	"/assay.v1.DraftService/DiscardDraft", "/assay.v1.DraftService/RestoreRelease",
	"/assay.v1.UnfinishedProductService/RemoveUnfinishedProduct",
	"POST /v1/unfinished-products/{name}", // It writes one row, and its templates in small transactions.
	"/assay.v1.JobService/SetJob", "/assay.v1.PlcPortService/SetPlcPorts",
	"/assay.v1.CameraCalibrationService/CalibrateCamera", "/assay.v1.CameraCalibrationService/RemoveCalibration",
	"/assay.v1.BindingService/ConfirmTools",
	"/assay.v1.IoModuleService/SetIoModule", "/assay.v1.IoModuleService/TestIoModule",
	"/assay.v1.StudyService/CreateStudy", "/assay.v1.StudyService/WithdrawStudySample",
	"/assay.v1.StudyService/AddStudySample", // AddStudySample also stores an image, but writes it in small chunks.
	"/assay.v1.HandshakeService/SelectProduct", "/assay.v1.HandshakeService/WriteHandshake",
	"/assay.v1.HandshakeService/ReportEviction",
	"/assay.v1.HandshakeService/ReportExpiry",
	"/assay.v1.AdapterService/ExchangeAssemblies",
	"/assay.v1.SetupService/CreateStation",
	"/assay.v1.SetupService/SetStationMode",
	"/assay.v1.SetupService/RemoveStation",
	"/assay.v1.ModelService/RemoveModel",
	"/assay.v1.ThresholdService/SaveThresholds",
	"/assay.v1.RecipeService/RetireRecipe",
	"/assay.v1.ReviewService/ClaimResult", "/assay.v1.ReviewService/RemoveClaim",
	// ApplySettings makes at most one change for each section of the settings.
	"/assay.v1.SettingsService/ApplySettings",
	"/assay.v1.SettingsService/RollbackSettings",
	"/assay.v1.AccessService/ChangePassword", "POST /v1/password",
	"/assay.v1.AccessService/CheckUser",
	"POST /v1/first-admin",
	"POST /v1/login", "POST /v1/logout", "POST /v2/",
	// These routes can take a long time, but do the slow work outside any transaction. They have their own tests.
	"/assay.v1.ModelService/ProfileModel",
	"/assay.v1.ProductService/CancelTeaching",
	"/assay.v1.OptimizationService/OptimizeModel", "/assay.v1.OptimizationService/OptimizeModelOnFiles",
	"/assay.v1.OptimizationService/CancelOptimization",
	"POST /v1/recipes/check", "POST /v1/try", "POST /v1/models/golden", "POST /v1/images/png",
	"POST /v1/part-box",
	"/assay.v1.BeltTeachingService/UploadBeltVideo", "POST /v1/belt-videos",
	"/assay.v1.BeltTeachingService/RecordBeltVideo", "/assay.v1.BeltTeachingService/GetBeltWindows",
	"/assay.v1.BeltTeachingService/AcceptBelt",
	"/assay.v1.CollectionService/ProposeRecipe", "POST /v1/collections/{recipe}/first-recipe",
	"POST /v1/recipes/fit",
	"POST /v1/recipes/limits",
	"/assay.v1.ProductArchiveService/ExportProduct", "/assay.v1.ProductArchiveService/ImportProduct",
	"POST /v1/recipes/import", "/assay.v1.ProductArchiveService/PreviewProductExport",
	"/assay.v1.CollectionService/TeachCollection", "/assay.v1.CollectionService/TryCollectionImage",
	"POST /v1/collections/{recipe}/teach", "/assay.v1.CollectionService/WidenLimits",
	"/assay.v1.CollectionService/LabelFolders",
	"/assay.v1.AddonService/InstallAddon", "POST /v1/addons",
	// These write in small transactions, and mostly in the background.
	"/assay.v1.ReplayService/StartReplay",
	"/assay.v1.ReplayService/PreviewReplay",
	"/assay.v1.ReplayService/CancelReplay",
	"/assay.v1.CollectionService/TestCollection", "/assay.v1.CollectionService/CollectImages",
	// These routes change a camera agent's configuration file, and write one audit entry.
	"/assay.v1.AgentService/Attach", "/assay.v1.CameraService/AddCamera", "/assay.v1.CameraService/ChangeCamera",
	"/assay.v1.CameraService/TriggerCamera", "/assay.v1.CameraService/RemoveCamera",
	// Only other nodes may call these.
	"/assay.v1.AgentService/ForwardCommand", "/assay.v1.IoHolderService/ForwardIo",
	"/assay.v1.HolderService/ForwardArm", "/assay.v1.HolderService/ForwardModbus",
	"/assay.v1.HandshakeHolderService/ForwardWatch", "/assay.v1.HandshakeHolderService/ForwardWrite",
	"/assay.v1.HandshakeHolderService/ForwardSelect", "/assay.v1.AdapterService/ForwardAssemblies",
	"/assay.v1.PeerService/Write", "/assay.v1.PeerService/KeepRecipes",
	"/assay.v1.PeerService/GetDatabaseContact", "/assay.v1.PeerService/FindUnrecorded",
	"/assay.v1.PeerService/Judge", "/assay.v1.PeerService/FetchModelFile", "/assay.v1.PeerService/WarmModel",
}

// seededRecords creates three groups of frames. These constants are the first sequence number of each group.
const (
	singleParts  = 1    // 1,000 parts with one frame each
	widePart     = 1001 // one part with inspection.MaxDispositions frames
	unnamedParts = 2001 // three parts, each with 1,000 frames and no serial number
)

// heldLot names the production lot that the test puts on hold. The lot consists of the first heldParts parts in
// seededRecords.
const (
	heldLot   = "held"
	heldParts = 400
)

// largestMessage is the value of the test node's setting limits.frame_bytes.
const largestMessage = 4 << 20

func seededID(seq int) string { return string(storetest.Key(uint64(seq)).ID()) }

// seededRecords returns the inspection results that the test database starts with. All have the verdict REVIEW. For a
// part with a single frame, the result's revision number equals the frame's sequence number.
func seededRecords() (entries []inspection.Entry) {
	add := func(first, count int, change func(*inspection.Frame)) {
		for seq := first; seq < first+count; seq++ {
			e := storetest.Entry(uint64(seq), inspection.Review)
			e.Received = time.Now()
			e.Image.XXH128 = fmt.Sprintf("%032x", seq)
			e.Image.State = inspection.ImageEvicted
			e.Frame.Recipe = testutil.Boards
			e.Judgement.Recipe = inspection.RecipeRef{Name: testutil.Boards}
			change(e.Frame)
			entries = append(entries, e)
		}
	}
	add(singleParts, 1000, func(f *inspection.Frame) {
		if f.Key.Seq <= heldParts {
			f.Lot = heldLot
		}
	})
	add(widePart, inspection.MaxDispositions, func(f *inspection.Frame) {
		f.Serial = "wide"
	})
	add(unnamedParts, 3000, func(f *inspection.Frame) {
		f.Serial = ""
		f.RunID = fmt.Sprint("roll-", (f.Key.Seq-unnamedParts)/1000)
	})
	return entries
}

// repeated joins text(1) to text(n) with the separator.
func repeated(n int, separator string, text func(i int) string) string {
	texts := make([]string, n)
	for i := range texts {
		texts[i] = text(i + 1)
	}
	return strings.Join(texts, separator)
}

func zerosBase64(n int) string {
	return base64.StdEncoding.EncodeToString(make([]byte, n))
}

// largestCalls returns the largest valid request for each API route, in the order in which to send them. Some routes
// that write data also get a request that is slightly too large.
func largestCalls() []routeCall {
	const page = "?page_size=1000"
	const arm = `{"line": "L1", "station": "armed", "serial": "A", "timeout": "86400s"}`
	reads := []routeCall{
		{route: "GET /v1/results", query: page},
		{route: "GET /v1/parts", query: page},
		{route: "GET /v1/parts/changes", query: page + "&cursor=0"},
		{route: "GET /v1/results/watch", query: "?cursor=0&status=true"},
		{route: "GET /v1/alarms/events", query: "?page_size=1000"},
		{route: "GET /v1/collections/{recipe}/scores", query: "?last=10000"},
		{route: "GET /v1/export/{table}", id: "results"},
		{route: "/assay.v1.ExportService/Export", body: `{"table": "parts", "format": "parquet"}`},
		{route: "/assay.v1.CollectionService/GetCollectionScores", body: `{"recipe": "boards", "last": 10000}`},
		{route: "/assay.v1.RecipeService/ExportRecipe", body: `{"name": "boards"}`},
		{route: "/assay.v1.ResultService/WatchResults", body: `{"cursor": "0"}`},
		{route: "/assay.v1.PartService/WatchParts", body: `{"cursor": "0", "pageSize": 1000}`},
		{route: "/assay.v1.StationService/Arm", body: arm},
		{route: "/assay.v1.StationService/ListHolders"},
		// anyRequest does not fit, because a belt's line is a number.
		{route: "/assay.v1.BeltTeachingService/ProposeBelt", body: `{"id": "none"}`, refusal: "not have the video"},
		{route: "/assay.v1.HandshakeService/WatchHandshake", body: `{"line": "L1", "station": "armed"}`},
	}
	audit := []routeCall{ // The audit calls run last, when the audit log is longest.
		{route: "/assay.v1.AuditService/VerifyAudit", body: "{}"},
		{route: "/assay.v1.AuditService/ExportAudit", body: "{}"},
	}
	images := smallImages(recipe.MaxTemplates)
	return slices.Concat(largestDecisions(), largestUploads(), reads,
		largestTestSets(images), largestContainments(), largestDrafts(images), audit)
}

func largestDecisions() []routeCall {
	comment := strings.Repeat("c", inspection.MaxComment)
	wide := seededID(widePart)
	dispositions := func(n int, prefix string) string {
		return `"dispositions": [` + repeated(n, ",", func(i int) string {
			return fmt.Sprintf(`{"id": "%s-%d", "kind": "DISPOSITION_KIND_JUDGED_BAD", "comment": %q}`,
				prefix, i, comment)
		}) + `]}`
	}
	bulk := func(n int) string {
		return `{"kind": "DISPOSITION_KIND_JUDGED_BAD", "results": [` + repeated(n, ",", func(i int) string {
			return fmt.Sprintf(`{"id": %q, "revision": %d, "shown": true}`, seededID(i), i)
		}) + `]}`
	}
	free := func(n int) string {
		serials := repeated(n, ",", func(i int) string {
			return fmt.Sprintf(`"SN%04d"`, i)
		})
		return `{"reason": "test", "serials": [` + serials + `]}`
	}
	of := func(seq int) string { return `{"id": "` + seededID(seq) + `", ` }
	const most = inspection.MaxDispositions
	return []routeCall{
		{route: "POST /v1/bulk-decisions/{id}", body: bulk(1000)},
		{
			route:   "POST /v1/bulk-decisions/{id}",
			body:    bulk(1001),
			refusal: "give 1 to 1000",
		},
		{route: "POST /v1/bulk-decisions/{id}/remove", body: "{}"},
		{route: "POST /v1/results/{id}/dispositions", body: "{" + dispositions(most, "a")},
		{
			route:   "POST /v1/results/{id}/dispositions",
			body:    "{" + dispositions(most+1, "b"),
			refusal: "give 1 to 256",
		},
		{route: "/assay.v1.ResultService/RecordDispositions", body: of(1) + dispositions(most, "c")},
		{
			route: "POST /v1/parts/{id}/dispositions",
			id:    wide,
			body:  "{" + dispositions(1, "d"),
		},
		{
			route:   "POST /v1/parts/{id}/dispositions",
			id:      wide,
			body:    "{" + dispositions(2, "e"),
			refusal: "the limit is 256",
		},
		{route: "/assay.v1.PartService/RecordPartDispositions", body: of(widePart) + dispositions(1, "f")},
		{
			route: "POST /v1/parts/{id}/serial",
			id:    seededID(unnamedParts),
			body:  `{"serial": "roll-a"}`,
		},
		{route: "/assay.v1.PartService/SetSerial", body: of(unnamedParts+1000) + `"serial": "roll-b"}`},
		{route: "POST /v1/parts/free", body: free(1000)},
		{
			route:   "POST /v1/parts/free",
			body:    free(1001),
			refusal: "1000",
		},
		{route: "/assay.v1.PartService/FreeParts", body: free(1000)},
	}
}

func largestUploads() []routeCall {
	const sample = 2 * 640 * 640 // size in bytes of one input to the model pcb-pair
	const batch = 2              // the model's largest batch size
	const chunk = 3 << 20
	hello := func(name string) string {
		return `{"hello": {"line": "L9", "station": "s", "camera": "` + name +
			`", "session": "s", "recipe": "boards"}}` + "\n"
	}
	gaps := repeated(6, "\n", func(i int) string {
		return fmt.Sprintf(`{"dropped": {"firstSeq": %d, "lastSeq": %d}}`,
			(i-1)*inspection.MaxGapFrames+1, i*inspection.MaxGapFrames)
	})
	frame := `{"frame": {"header": {"seq": 1, "format": "IMAGE_FORMAT_PNG"}, "image": "` +
		zerosBase64(largestMessage-100) + `"}}`
	model := fmt.Sprintf(`{"header": {"name": "m", "version": "1"}}
		{"file": {"name": "model.onnx", "size": %d, "sha256": "%x"}}
		{"chunk": %q}`, chunk, sha256.Sum256(make([]byte, chunk)), zerosBase64(chunk))
	change := fmt.Sprintf(`{"yaml": %q, "by": "a", "reason": "b", "templates": [{"name": "top.png", "data": %q}]}`,
		testutil.BoardRecipe("large"), zerosBase64(chunk-4096))
	input := `"inputs": [{"name": "images", "datatype": "UINT8", "shape": [%d, 2, 640, 640]`
	asJSON := fmt.Sprintf(`{`+input+`, "data": [%s0]}]}`, batch, strings.Repeat("0,", batch*sample-1))
	raw := fmt.Sprintf(`{"modelName": "pcb-pair", `+input+`}], "rawInputContents": [%q]}`,
		batch, zerosBase64(batch*sample))
	return []routeCall{
		{route: "/assay.v1.InspectionService/Inspect", body: hello("lossy") + gaps},
		{route: "/assay.v1.InspectionService/Inspect", body: hello("large") + frame},
		{
			route: "/assay.v1.InspectionService/InspectImage",
			body:  `{"recipe": "boards", "image": "` + zerosBase64(largestMessage-100) + `"}`,
		},
		{
			route:       "POST /v1/inspect",
			query:       "?recipe=boards",
			body:        string(make([]byte, largestMessage)),
			contentType: "image/png",
		},
		{
			route:   "/assay.v1.ModelService/PushModel",
			body:    model,
			refusal: "model.yaml",
		}, // the node receives the whole upload before it refuses the model
		modelForm("POST /v1/models/{name}/import", chunk),
		modelForm("PUT /v1/models/{name}/versions/{version}", chunk),
		{
			route:   "/assay.v1.RecipeService/ApplyRecipe",
			body:    change,
			refusal: "not a png file",
		},
		{
			route:   "POST /v1/recipes",
			body:    change,
			refusal: "not a png file",
		},
		{route: "/inference.GRPCInferenceService/ModelInfer", body: raw},
		{
			route: "POST /v2/models/{name}/infer",
			id:    "pcb-pair",
			body:  asJSON,
		},
		{
			route: "POST /v2/models/{name}/versions/{version}/infer",
			id:    "pcb-pair",
			body:  asJSON,
		},
	}
}
