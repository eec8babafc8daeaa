//go:build acceptance && linux

package kubernetes_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/sim/pgserver"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
)

const commonValues = `
antiAffinity: preferred
minReadySeconds: 1
config:
  inference: {threads: 1, measure: 0s}
  images: {min_free: 0}
  limits: {frame_pixels: 20000000}
  arming: {stations: [l3/press, l3/gate], timeout: 10m}
  plc:
    allow: [192.168.7.2]
    modbus: {listen: "0.0.0.0:502", stations: [{unit: 1, line: l3, station: press}]}
    text: {stations: [{listen: "0.0.0.0:7080", line: l3, station: gate}]}
`

const recipeValues = `
recipes:
  cover: |
    name: cover
    model: tiny
    budget: 10m
    fallback: REVIEW
    classes: {"*": {review_at: 1}}
`

const clusterValues = commonValues + `
replicas: 3
database: {url: "postgres://assay@db1.plant:%s/postgres", passwordSecret: {name: db}, caSecret: {name: db}}
service: {address: 192.168.8.20, podAddresses: [192.168.8.10, 192.168.8.11, 192.168.8.12]}
`

var (
	podNames     = []string{"line3-0", "line3-1", "line3-2"}
	podAddresses = []string{"192.168.8.10:7070", "192.168.8.11:7070", "192.168.8.12:7070"}
)

// dialFromPlant opens a TCP connection from the network namespace "plant", which represents the factory outside
// Kubernetes.
func dialFromPlant(ctx context.Context, address string) (conn net.Conn, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		// Never unlock the thread, so that Go discards it instead of reusing it in the wrong network namespace.
		runtime.LockOSThread()
		var plant *os.File
		if plant, err = os.Open("/run/netns/plant"); err != nil {
			return
		}
		defer plant.Close()
		if err = unix.Setns(int(plant.Fd()), unix.CLONE_NEWNET); err == nil {
			conn, err = (&net.Dialer{}).DialContext(ctx, "tcp", address)
		}
	}()
	<-done
	return conn, err
}

// Reserve the main thread for the main goroutine, so that dialFromPlant never runs on it. dialFromPlant needs a thread
// that can exit, and the main thread cannot.
func init() { runtime.LockOSThread() }

func (k *kube) newCredential() *proto.Credential {
	text := k.assay("line3-0", "keys", "create", "top", "--role", "camera")
	credential, err := proto.ReadCredential(testutil.TempFile(k.t, "top.assay", text))
	testutil.NoError(k.t, err)
	return credential
}

// newCamera returns a camera client that connects from outside Kubernetes. It is configured with only the given node
// address.
func (k *kube) newCamera(credential *proto.Credential, station, address string) *camera.Stream {
	options, err := credential.DialOptions()
	testutil.NoError(k.t, err)
	cfg := camera.DefaultStream()
	cfg.Addrs = []string{address}
	cfg.Line = "l3"
	cfg.Station = station
	cfg.Camera = "top"
	cfg.Recipe = "cover"
	cfg.Budget = testutil.LongBudget
	cfg.DialOptions = append(options, grpc.WithContextDialer(dialFromPlant))
	stream, err := camera.NewStream(cfg, slog.New(slog.NewTextHandler(k.t.Output(), nil)))
	testutil.NoError(k.t, err)
	k.t.Cleanup(func() { _ = stream.Close(testutil.CanceledContext()) })
	return stream
}

func (k *kube) judge(stream *camera.Stream) {
	k.t.Helper()
	k.judgePart(stream, fmt.Sprint("SN", time.Now().UnixNano()))
}

// judgePart sends a frame, and checks that it gets PASS and is stored. The fake kubelet does not run during this call,
// so no pod can start.
func (k *kube) judgePart(stream *camera.Stream, serial string) {
	k.t.Helper()
	frame := testutil.NewPartSource(k.t, 1).Frame(0)
	frame.Serial = serial
	frame.Reference = ""
	ticket, err := stream.Send(testutil.Context(k.t), frame)
	testutil.NoError(k.t, err)
	if got := testutil.WaitSettled(k.t, ticket)[0]; got.Verdict != inspection.Pass || !got.Recorded {
		k.t.Fatalf("got %+v, want a recorded PASS", got)
	}
}

func (k *kube) judgeAt(credential *proto.Credential, address string) {
	k.t.Helper()
	stream := k.newCamera(credential, "aoi", address)
	k.judge(stream)
	testutil.CloseCamera(k.t, stream)
}

// pushModel copies a model into the first pod, as kubectl cp would. It then uploads and activates the model with the
// assay command in that pod.
func (k *kube) pushModel() {
	k.shell(fmt.Sprintf("cp -r %s %s", testutil.RepoPath("benchmarks/models/tiny"), k.pods["line3-0"].volumes["tmp"]))
	k.assay("line3-0", "models", "push", "/tmp/tiny/1")
	k.assay("line3-0", "models", "activate", "tiny@1", "--reason", "the first version")
}

// untilJudging waits until these pods have loaded the recipe.
func (k *kube) untilJudging(names ...string) {
	k.t.Helper()
	for _, name := range names {
		k.untilAssaySucceeds(name, "status")
	}
}

// untilPLCIsServed waits until host answers on the port of the PLC text protocol. The node serves only the addresses in
// plc.allow, so an answer proves that the load balancer preserves the PLC's source address.
func (k *kube) untilPLCIsServed(host string) {
	k.t.Helper()
	k.until("the PLC is served at "+host, func() error {
		ctx, cancel := context.WithTimeout(k.t.Context(), 5*time.Second)
		defer cancel()
		modbus, err := dialFromPlant(ctx, host+":502")
		if err != nil {
			return err
		}
		defer modbus.Close()
		text, err := dialFromPlant(ctx, host+":7080")
		if err != nil {
			return err
		}
		defer text.Close()
		_ = text.SetDeadline(time.Now().Add(5 * time.Second))
		fmt.Fprint(text, "ASK SN0\r\n")
		if answer, err := bufio.NewReader(text).ReadString('\n'); !strings.HasPrefix(answer, "NG SN0") {
			return fmt.Errorf("got %q, %w", answer, err)
		}
		return nil
	})
}

func testOneNode(k *kube) {
	// Create the Secret with the exact command from the user guide.
	guide := testutil.ReadFile(k.t, testutil.RepoPath("docs/how-to/kubernetes.md"))
	commands := regexp.MustCompile(`(?s)kubectl create secret generic assay-keys .*?\)\n`).Find(guide)
	k.shell(strings.Replace(string(commands), "kubectl", "kubectl -n "+k.namespace, 1))
	k.install(commonValues+recipeValues+"existingSecret: assay-keys\nservice: {podAddresses: [192.168.8.30]}", "--wait")
	k.pushModel()
	k.untilJudging("line3-0")
	credential := k.newCredential()
	if !slices.Equal(credential.Addresses, []string{"192.168.8.30:7070"}) {
		k.t.Errorf("the credential names %v, want the load balancer", credential.Addresses)
	}
	k.judgeAt(credential, credential.Addresses[0])
	k.untilPLCIsServed("192.168.8.30")

	k.kubectl("scale", "statefulset/line3", "--replicas", "2")
	k.untilExited("line3-1", "line3-1.yaml does not exist")
}

func (k *kube) untilExited(name, reason string) {
	k.t.Helper()
	k.until(name+" exits", func() error {
		if c := k.pods[name]; c == nil || !c.exited() {
			return errors.New("it has not")
		}
		return nil
	})
	testutil.WantText(k.t, k.pods[name].output(), reason)
}

// startDatabase starts a PostgreSQL server that requires TLS from the pods. It stores the password and the CA
// certificate in the Secret "db".
func (k *kube) startDatabase() *pgserver.Server {
	server, err := pgserver.Start(k.t.Context(), "listen_addresses=*", "fsync=off")
	testutil.NoError(k.t, err)
	k.t.Cleanup(func() { testutil.NoError(k.t, server.Close()) })
	k.shell("cd " + server.DataDir() + `
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=db \
			-addext subjectAltName=DNS:db1.plant -keyout server.key -out server.crt
		chown --reference . server.*
		echo 'ssl = on' >>postgresql.conf
		echo 'hostssl all all 10.244.0.0/24 scram-sha-256' >>pg_hba.conf`)
	testutil.NoError(k.t, server.Restart(k.t.Context()))
	k.kubectl("create", "secret", "generic", "db", "--from-file", "password="+server.PasswordFile(),
		"--from-file", "ca.crt="+filepath.Join(server.DataDir(), "server.crt"))
	return server
}

// rollOut upgrades the Helm release with a change that restarts all three pods. It calls the function `meanwhile`
// repeatedly during the rollout. At least two pods must be ready at all times.
func (k *kube) rollOut(values, change string, meanwhile func()) {
	k.t.Helper()
	want := k.starts + 3
	k.leastReady = 3
	k.install(values, "--set", change)
	k.until("all pods are replaced", func() error {
		meanwhile()
		if k.starts != want || k.readyPods() != 3 {
			return fmt.Errorf("the pods are %v", k.pods)
		}
		return nil
	})
	if k.leastReady != 2 {
		k.t.Errorf("%d pods were ready at worst, want 2", k.leastReady)
	}
}

func testThreeNodes(k *kube) {
	t := k.t
	database := k.startDatabase()
	_, port, _ := net.SplitHostPort(database.Addr())
	values := fmt.Sprintf(clusterValues, port)

	t.Log("three nodes without a recipe become ready, and form a cluster")
	k.install(values, "--wait")
	for _, name := range podNames {
		k.untilAssay(name, "cluster", podAddresses...)
	}
	credential := k.newCredential()
	if got := slices.Sorted(slices.Values(credential.Addresses)); !slices.Equal(got, podAddresses) {
		t.Errorf("the credential names %v, want %v", got, podAddresses)
	}

	t.Log("a recipe and a setting arrive without a restart; the recipe lacks its model, and holds up no update")
	starts := k.starts
	values += recipeValues
	k.install(values, "--set", "config.parts.no_read={UNREAD}")
	for _, name := range podNames {
		k.untilAssay(name, "recipes", "cover")
		k.untilAssay(name, "settings export", "UNREAD")
	}
	if k.starts != starts {
		t.Error("pods were restarted")
	}
	k.rollOut(values, "config.images.budget=30GiB", func() {})

	t.Log("one credential works at each pod, and so do the PLC ports")
	k.pushModel()
	k.untilJudging(podNames...)
	testArmedStation(k, credential)
	for _, address := range append(podAddresses, "192.168.8.20:7070") {
		k.judgeAt(credential, address)
		k.untilPLCIsServed(strings.TrimSuffix(address, ":7070"))
	}
	t.Log(k.assay("line3-0", "cluster"), k.assay("line3-0", "status"))

	t.Log("a camera that knows one address gets verdicts throughout an update")
	stream := k.newCamera(credential, "aoi", podAddresses[0])
	k.rollOut(values, "config.images.budget=31GiB", func() { k.judge(stream) })
	testutil.CloseCamera(t, stream)

	testFaults(k, values, database)

	t.Log("scaling down")
	k.install(values, "--set", "config.images.budget=31GiB,replicas=2", "--wait")
	k.untilAssay("line3-0", "cluster", "assay cluster forget line3-2")
	k.untilAssaySucceeds("line3-0", "cluster", "forget", "line3-2")
	k.untilAssaySucceeds("line3-0", "cluster") // The command succeeds only when the cluster has no warnings left.
	k.judgeAt(credential, podAddresses[1])
}

// testArmedStation connects a station's PLC and its camera to different pods. The PLC's pod must forward the inspection
// requests to the camera's pod.
func testArmedStation(k *kube, credential *proto.Credential) {
	stream := k.newCamera(credential, "gate", podAddresses[1])
	testutil.NoError(k.t, stream.Connect(testutil.Context(k.t)))
	k.untilAssay("line3-2", "status", "HOLDER of l3/gate: node line3-1")
	plc, err := dialFromPlant(testutil.Context(k.t), "192.168.8.12:7080")
	testutil.NoError(k.t, err)
	defer plc.Close()
	testutil.NoError(k.t, plc.SetDeadline(time.Now().Add(testutil.Timeout)))
	answers := bufio.NewScanner(plc)
	want := func(answer string) {
		if answers.Scan(); answers.Text() != answer {
			k.t.Fatalf("the PLC got %q (%v), want %q", answers.Text(), answers.Err(), answer)
		}
	}
	fmt.Fprint(plc, "TRIG GATE1\r\n")
	want("ARMED GATE1")
	k.judgePart(stream, "GATE1")
	want("RESULT GATE1 PASS")
	testutil.CloseCamera(k.t, stream)
}

func testFaults(k *kube, values string, database *pgserver.Server) {
	t := k.t
	t.Log("a mistake in the configuration stops one pod, and a rollback mends it")
	k.leastReady = 3
	k.install(values, "--set", "config.images.budgte=1")
	k.until("the last pod is replaced", func() error {
		if c := k.pods["line3-2"]; c == nil || c.ready || c.signalled {
			return errors.New("it is not")
		}
		return nil
	})
	k.untilExited("line3-2", "images.budgte")
	k.mustHelm("rollback", "line3", "--wait")
	k.untilAllReady()
	if k.leastReady != 2 {
		t.Errorf("%d pods were ready at worst, want 2", k.leastReady)
	}

	t.Log("the disruption budget lets one pod go at a time")
	evict := func(name string) error {
		_, err := k.call(http.MethodPost, k.path("pods/"+name+"/eviction"),
			`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "`+name+`"}}`)
		return err
	}
	k.until("a pod is evicted", func() error { return evict("line3-1") })
	testutil.WantText(t, fmt.Sprint(evict("line3-0")), "disruption budget")
	k.sync()
	k.untilAllReady()

	t.Log("all pods stay ready without the database")
	k.leastReady = 3
	testutil.NoError(t, database.Kill())
	for _, name := range podNames {
		k.untilAssay(name, "status", "wait in this node's journal")
	}
	if k.sync(); k.leastReady != 3 {
		t.Errorf("%d pods stayed ready, want all", k.leastReady)
	}
	testutil.NoError(t, database.Restart(t.Context()))
}

func (k *kube) untilAllReady() {
	k.t.Helper()
	k.until("three pods are ready", func() error {
		if k.readyPods() != 3 {
			return fmt.Errorf("the pods are %v", k.pods)
		}
		return nil
	})
}
