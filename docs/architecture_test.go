package docs_test

import (
	"os"
	"testing"
)

// module is the path that go.mod gives this project.
const module = "github.com/assay-vision/assay"

// An importRule holds for a folder and those of its sub-folders that have no rule of their own.
type importRule struct {
	path string
	// internal lists the packages that it may import. A sub-folder with a row of its own must be named by itself.
	internal []string
	// external lists the modules, and the guarded packages of the standard library, that it may import.
	external []string
}

// importRules is the architecture. The imports of every .go file are checked against it, whatever the build tags.
// Change it only together with an ADR that says why. A folder of Go that is in no row fails the test. Test code
// (_test.go files, and folders named ...test such as storetest) may import what it needs, see testsOf for the
// exception.
var importRules = []importRule{
	// The domain types and the rules: the standard library alone, and not even its logger.
	{path: "inspection"},
	{
		path:     "inspection/recipe",
		internal: []string{"inspection"},
		external: []string{"go.yaml.in/yaml/v3"},
	},
	// The wire.
	{
		path:     "proto",
		internal: []string{"inspection"},
		external: []string{"google.golang.org/grpc", "google.golang.org/protobuf"},
	},
	{
		// Images in shared memory, for cameras on the node's host.
		path:     "proto/shm",
		internal: []string{"inspection", "proto"},
		external: []string{"golang.org/x/sys"},
	},
	{
		path:     "models", // and models/onnx, which reads graphs
		internal: []string{"inspection"},
		external: []string{"go.yaml.in/yaml/v3"},
	},
	// Judging on this node. It never sees cluster, store or server.
	{
		path:     "inference",
		internal: []string{"inspection", "models", "inference/imaging", "inference/plan", "inference/schedule"},
	},
	{
		// How a model runs best on this machine. It knows no session: whoever measures hands one in.
		path:     "inference/plan",
		internal: []string{"inspection"},
	},
	{
		// What runs next. Pure: no goroutine, no clock.
		path:     "inference/schedule",
		internal: []string{"inspection"},
	},
	{
		// The one place with ONNX Runtime. inspection is for its sentinel errors, models for the manifests it checks,
		// x/sys for the processors that its threads are kept apart on.
		path:     "inference/ort",
		internal: []string{"inspection", "models", "inference"},
		external: []string{"github.com/yalue/onnxruntime_go", "C", "golang.org/x/sys"},
	},
	{
		// The one place with OpenCV and libjpeg-turbo. x/sys is for the priority of threads that
		// compute.
		path:     "inference/imaging",
		internal: []string{"inspection"},
		external: []string{"gocv.io/x/gocv", "C", "golang.org/x/sys"},
	},
	// Who else is alive. It never sees inference.
	{
		path:     "cluster",
		internal: []string{"inspection", "proto"},
		external: []string{"github.com/hashicorp/memberlist", "google.golang.org/grpc", "google.golang.org/protobuf"},
	},
	{
		// Which node judges a frame. It only reads the member list.
		path:     "cluster/routing",
		internal: []string{"inspection", "proto", "cluster"},
		external: []string{"google.golang.org/grpc"},
	},
	{
		// Which request a frame belongs to (ADR 0048). It knows no protocol.
		path:     "arming",
		internal: []string{"inspection"},
	},
	{
		path:     "plc",
		internal: []string{"inspection", "arming"},
	},
	{
		path:     "custody",
		internal: []string{"inspection"},
		external: []string{"github.com/zeebo/xxh3"},
	},
	{
		path:     "store",
		internal: []string{"inspection"},
		external: []string{
			"database/sql", "modernc.org/sqlite", "github.com/jackc/pgx/v5", "github.com/pressly/goose/v3",
			"github.com/minio/minio-go/v7", "golang.org/x/sys", "github.com/zeebo/xxh3",
		},
	},
	{
		// A throw-away PostgreSQL server for demos and tests. It sees no store.
		path:     "store/pgserver",
		external: []string{"github.com/jackc/pgx/v5"},
	},
	{
		// Trouble at stations, disks and consumers (ADR 0050). It reads the record, and notifies nobody.
		path:     "alarm",
		internal: []string{"inspection", "store"},
		external: []string{"github.com/google/uuid"},
	},
	{
		// Who may call, and what for. It sees no call.
		path:     "access",
		internal: []string{"inspection"},
		external: []string{"golang.org/x/crypto"}, // argon2id, for passwords
	},
	{
		path:     "delivery",
		internal: []string{"inspection", "store", "proto"}, // proto signs, see ADR 0023
		external: []string{ // see ADR 0049; x/sys renames without replacing
			"net/http",
			"github.com/eclipse/paho.golang",
			"github.com/Azure/go-amqp",
			"github.com/google/uuid",
			"golang.org/x/sys",
		},
	},
	{
		// A throw-away AMQP broker for demos and tests.
		path:     "delivery/rabbitmq",
		external: []string{"github.com/Azure/go-amqp"},
	},
	{
		// A conveyor and a PLC for the MES demo and the line benchmark. It sees a node only from outside.
		path:     "linesim",
		internal: []string{"hermes", "hermes/bridge", "hermes/sim"},
		external: []string{"google.golang.org/grpc", "github.com/simonvetter/modbus"},
	},
	{
		// A throw-away MQTT broker for demos and tests.
		path:     "delivery/mosquitto",
		external: []string{"github.com/eclipse/paho.golang"},
	},
	{
		path:     "server",
		internal: []string{"inspection", "proto", "proto/shm", "inference/imaging", "access", "arming"},
		external: []string{
			"google.golang.org/grpc", "google.golang.org/protobuf",
			"net/http", "golang.org/x/sys", // who is at the other end of a Unix socket
		},
	},
	// The operator's page talks to server's API like anyone else.
	{
		path:     "review",
		external: []string{"net/http"},
	},
	{
		path:     "camera", // and camera/formats, which reads picture files
		internal: []string{"inspection", "proto", "proto/shm"},
		external: []string{
			"google.golang.org/grpc", "google.golang.org/protobuf", "github.com/oklog/ulid/v2", "golang.org/x/image",
		},
	},
	{
		// The one place with Aravis, see ADR 0041. yaml keeps the order of features.
		path:     "camera/genicam",
		internal: []string{"inspection", "camera"},
		external: []string{"github.com/ebitengine/purego", "go.yaml.in/yaml/v3"},
	},
	{
		path:     "camera/synthetic",
		internal: []string{"inspection", "camera"},
	},
	{
		path:     "camera/video",
		internal: []string{"inspection", "camera"},
	},
	{
		path:     "camera/rtsp",
		internal: []string{"inspection", "camera", "camera/video"},
		external: []string{"github.com/bluenviron/gortsplib/v5", "github.com/pion/rtp", "github.com/icholy/digest"},
	},
	{
		// All C code of the camera side, in a process of its own (ADR 0043). imaging checks images as a node does.
		path:     "cmd/assay-video",
		internal: []string{"inspection", "camera/video", "inference/imaging"},
		external: []string{"C", "golang.org/x/sys", "github.com/bluenviron/mediacommon/v2"},
	},
	{
		// All cameras of a computer, from one file. See ADR 0042.
		path:     "camera/agent",
		internal: []string{"inspection", "proto", "camera", "camera/genicam", "camera/rtsp", "camera/video"},
		external: []string{"go.yaml.in/yaml/v3", "google.golang.org/grpc"},
	},
	{
		// IPC-HERMES-9852. Pure: no socket, no clock (ADR 0047).
		path:     "hermes",
		internal: []string{"inspection"},
	},
	{
		path:     "hermes/bridge",
		internal: []string{"inspection", "proto", "hermes"},
		external: []string{"google.golang.org/grpc"},
	},
	{
		path:     "hermes/sim",
		internal: []string{"hermes"},
		external: []string{"github.com/google/uuid"},
	},
	{
		// Which recipe revision and model version judge.
		path:     "catalog",
		internal: []string{"inspection", "inspection/recipe", "models", "inference", "inference/plan", "store"},
	},
	{
		// Training from good images, and golden sets. It needs no running node.
		path: "teach",
		internal: []string{
			"inspection",
			"inspection/recipe",
			"models",
			"inference",
			"inference/imaging",
			"inference/ort",
		},
	},
	{
		// Teaching on a running node, and learning from operator decisions (ADR 0046). learn/worker computes.
		path: "learn",
		internal: []string{
			"inspection", "inspection/recipe", "models", "teach", "inference", "inference/imaging", "inference/ort",
		},
	},
	{
		// Scores of recorded parts, and edits of thresholds (ADR 0053).
		path:     "thresholds",
		internal: []string{"inspection", "inspection/recipe"},
	},
	{
		// Tables and training data (ADR 0053). imaging converts raw frames.
		path:     "export",
		internal: []string{"inspection", "inference/imaging"},
		external: []string{"github.com/parquet-go/parquet-go"},
	},
	{
		// Go's monitor thread. C is for a signal handler (ADR 0012).
		path:     "node/sysmon",
		external: []string{"C"},
	},
	// One running node: all packages but the camera's.
	{
		path: "node",
		internal: []string{
			"inspection", "proto", "models", "inference", "inference/ort", "inference/imaging", "alarm",
			"cluster", "custody", "store", "delivery", "server", "review", "access", "catalog", "teach", "learn",
			"cluster/routing", "arming", "plc", "thresholds", "export", "node/sysmon",
		},
		external: []string{
			"github.com/knadh/koanf", "github.com/go-viper/mapstructure/v2", "github.com/dustin/go-humanize",
			"go.yaml.in/yaml/v3",
			"google.golang.org/grpc", "github.com/oklog/ulid/v2",
			"github.com/coreos/go-systemd/v22",
			"github.com/prometheus/client_model", // status reads the counters that /metrics shows
		},
	},
	{
		path: "cmd",
		internal: []string{
			"inspection",
			"proto",
			"models",
			"node",
			"teach",
			"learn",
			"camera",
			"camera/agent",
			"camera/genicam",
			"camera/synthetic",
			"camera/rtsp",
			"camera/video",
			"hermes",
			"hermes/bridge",
			"hermes/sim",
			"store/pgserver",
			"linesim",
			"delivery/mosquitto",
			"delivery/rabbitmq",
		},
		external: []string{
			"github.com/spf13/cobra", "github.com/spf13/pflag", "github.com/schollz/progressbar/v3",
			"github.com/dustin/go-humanize", "golang.org/x/term", "github.com/Azure/go-amqp",
			"google.golang.org/grpc", "google.golang.org/protobuf", "net/http",
		},
	},
	// The guides. There is no code but the tests that keep them true, and those look into every package.
	{path: "docs"},
	{path: "deploy"}, // only the test of the Helm chart
	{
		path: "benchmarks",
		internal: []string{
			"inspection", "proto", "node", "camera", "camera/synthetic",
			"benchmarks/raw", "store/pgserver",
		},
		external: []string{"google.golang.org/grpc", "google.golang.org/protobuf", "net/http"},
	},
	{
		// What the benchmarks compare with: the runtime without the engine. The decoders are inference's.
		path:     "benchmarks/raw",
		internal: []string{"inspection", "models", "inference", "inference/imaging", "inference/ort"},
		external: []string{"github.com/yalue/onnxruntime_go"},
	},
}

// everywhere lists what each package may import besides, but for the strict ones.
var everywhere = []string{"log/slog", "github.com/prometheus/client_golang", "golang.org/x/sync"}

// strict names the packages that get nothing from everywhere.
var strict = []string{"inspection"}

// guarded lists packages of the standard library that a package may import only if its row says so: SQL belongs to
// store, C to the packages around native libraries, HTTP to the packages with a port or a sink.
var guarded = []string{"C", "database/sql", "net/http", "log/slog"}

// testsOf names the packages whose test code is held to a list too: besides the package itself it may import these.
var testsOf = map[string][]string{
	"inspection": {"pgregory.net/rapid"},
}

// nativeTag is the build tag of files that need OpenCV or another C library to compile: nativeModules' importers, and
// cgo files that link. Without the tag the folder's stub takes their place, so that a plain `go build ./...` works.
const nativeTag = "gocv_specific_modules"

// nativeModules lists the modules that compile only where their C library is installed.
var nativeModules = []string{"gocv.io/x/gocv"}

func TestEveryImportIsAllowed(t *testing.T) {
	complaints, err := checkImports(os.DirFS(root), importRules)
	if err != nil {
		t.Fatal(err)
	}
	for _, complaint := range complaints {
		t.Error(complaint)
	}
}

func TestEveryPermissionIsUsed(t *testing.T) {
	complaints, err := unusedPermissions(os.DirFS(root), importRules)
	if err != nil {
		t.Fatal(err)
	}
	for _, complaint := range complaints {
		t.Error(complaint)
	}
}
