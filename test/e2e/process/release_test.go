package process_test

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"go/version"
	"image"
	"image/draw"
	"image/png"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
)

// fixtureDatabases lists the databases for which upgrades are tested. For each of them, test/releases has data written
// by each version of Assay. See the README in that folder.
var fixtureDatabases = []string{"sqlite", "postgres"}

// fixture is a node whose data was written by a published version of Assay.
type fixture struct {
	*testutil.Node
	t   *testing.T
	dir string
}

// exchange is an HTTP request and the response that a published version of Assay gave to it.
type exchange struct {
	Key    string `json:"key,omitempty"` // the name of a credential file
	Path   string `json:"path"`
	Post   string `json:"post,omitempty"`
	Status int    `json:"status"`
	Answer any    `json:"answer"` // JSON, or the digest of a file
}

// volatileTexts lists the JSON fields that may change in an upgrade, because they contain messages for people or depend
// on timing. These fields are ignored only where their value is a string.
var volatileTexts = []string{"detail", "message", "checkedAt", "now", "recorded", "revision", "number"}

func TestTheDataOfEveryReleaseOpens(t *testing.T) {
	t.Parallel()
	releases, err := filepath.Glob(testutil.RepoPath("test/releases/[0-9]*"))
	if err != nil || len(releases) == 0 {
		t.Fatalf("test/releases has no release: %v", err)
	}
	for _, release := range releases {
		for _, database := range fixtureDatabases {
			t.Run(filepath.Base(release)+"/"+database, func(t *testing.T) {
				t.Parallel()
				f := unpackFixture(t, filepath.Join(release, database+".tar.gz"))
				if database == "postgres" {
					f.restoreDump()
				}
				f.Start().WaitReady()
				f.checkAnswers()
				f.checkProduction()
				f.judgeToolSamples("UPGRADED-")
				f.judgeBottles("UPGRADED-")
				f.judgeObjects("UPGRADED-")
				if isSince(release, "0.6.0") && f.hasDetector() {
					f.countTablets("UPGRADED-")
				}
				if isSince(release, "0.7.0") {
					f.judgeSpots("UPGRADED-")
				}
				if isSince(release, "0.7.0") && f.hasDetector() {
					f.countBiscuits("upgraded-belt")
				}
			})
		}
		t.Run(filepath.Base(release)+"/backup", func(t *testing.T) {
			t.Parallel()
			f := unpackFixture(t, filepath.Join(release, "sqlite.tar.gz"))
			f.Config.Node.DataDir = testutil.ShortTempDir(t)
			testutil.MustRun(t, testutil.Command(t, "assayd", "--config", f.ConfigFile(), "restore", f.path("backup")))
			f.Start().WaitReady()
			f.MustAssay("free", "--all", "--reason", "nothing came after the backup")
			f.checkAnswers()
			status, _, _ := f.Assay("status")
			testutil.WantText(t, status, "light at line-1/final/top", "may have been moved or calibrated")
		})
	}
}

// isSince reports whether a folder of test/releases is that of the given version, or of a later one.
func isSince(release, first string) bool {
	return version.Compare("go"+filepath.Base(release), "go"+first) >= 0
}

// unpackFixture extracts an archive of settings and data written by a published version of Assay. It configures a node
// to use them, except for the listen addresses, but does not start the node.
func unpackFixture(t *testing.T, archive string) fixture {
	t.Helper()
	f := fixture{Node: testutil.NewEmptyChildNode(t), t: t, dir: testutil.ShortTempDir(t)}
	testutil.MustRun(t, exec.Command("tar", "--no-same-owner", "-xzf", archive, "-C", f.dir))
	cfg, err := config.Load(f.path("assay.yaml"), nil, nil)
	testutil.NoError(t, err)
	cfg.Listen = f.Config.Listen
	cfg.Node.DataDir = f.path("data")
	f.Config = cfg
	return f
}

func (f fixture) path(name string) string { return filepath.Join(f.dir, name) }

func (f fixture) restoreDump() {
	server, db := pgtest.Server(f.t)
	dump := testutil.ReadFile(f.t, f.path("dump.sql"))
	testutil.NoError(f.t, server.Exec(f.t.Context(), "postgres", string(dump)))
	f.UseDatabase(db)
}

func (f fixture) credential(name string) *proto.Credential {
	c, err := proto.ReadCredential(f.path(name + ".assay"))
	testutil.NoError(f.t, err)
	c.Addresses = []string{f.GRPCAddr()}
	return c
}

// ask sends the HTTP request in e, and returns e with the response filled in. It trusts the fixture's saved CA
// certificate, as a client configured for the old version of Assay would.
func (f fixture) ask(e exchange) exchange {
	f.t.Helper()
	method := http.MethodGet
	if e.Post != "" {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(
		f.Context(),
		method,
		"https://"+f.HTTPAddr()+e.Path,
		strings.NewReader(e.Post),
	)
	testutil.NoError(f.t, err)
	req.Header.Set("Content-Type", "application/json")
	if e.Key != "" {
		req.Header.Set("Authorization", "Bearer "+f.credential(e.Key).Key)
	}
	trust := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}
	trust.RootCAs.AppendCertsFromPEM([]byte(f.credential("mes").CA))
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: trust}}
	resp, err := client.Do(req)
	testutil.NoError(f.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	testutil.NoError(f.t, err)

	e.Status = resp.StatusCode
	e.Answer = nil
	if json.Unmarshal(body, &e.Answer) != nil {
		e.Answer = contentDigest(body)
	}
	return e
}

// contentDigest returns the SHA-256 of a file. For a PNG it hashes the decoded pixels, because different encoders can
// produce different bytes for one image.
func contentDigest(file []byte) string {
	if decoded, err := png.Decode(bytes.NewReader(file)); err == nil {
		pixels := image.NewRGBA(decoded.Bounds())
		draw.Draw(pixels, pixels.Rect, decoded, image.Point{}, draw.Src)
		file = pixels.Pix
	}
	return fmt.Sprintf("sha256:%x", sha256.Sum256(file))
}

// waitShipped waits until the node has shipped its whole journal to the shared database.
func (f fixture) waitShipped() {
	testutil.Eventually(f.t, "the interlock is in no doubt", func() error {
		if e := f.ask(interlockRequest("aoi", "LAST")); e.Status != http.StatusOK {
			return fmt.Errorf("the last part gets %d: %v", e.Status, e.Answer)
		}
		return nil
	})
	testutil.WaitFor(f.t, "no image is pending", func() bool {
		return !slices.ContainsFunc(f.ListResults(inspection.Query{}), func(r inspection.Result) bool {
			return r.Image.State == inspection.ImagePending
		})
	})
}

func (f fixture) checkAnswers() {
	f.waitShipped()
	var recorded []exchange
	testutil.NoError(f.t, json.Unmarshal(testutil.ReadFile(f.t, f.path("answers.json")), &recorded))
	for _, want := range recorded {
		got := f.ask(want)
		if got.Status != want.Status {
			f.t.Errorf("%s: got %d %v, and the release gave %d", want.Path, got.Status, got.Answer, want.Status)
			continue
		}
		for _, d := range differences("", got.Answer, want.Answer) {
			f.t.Errorf("%s: %s", want.Path, d)
		}
	}
	f.MustAssay("audit", "verify", "--head", string(testutil.ReadFile(f.t, f.path("audit-head"))))
}

// differences lists the values of want that are missing or different in got. Extra fields in got are ignored.
func differences(path string, got, want any) (found []string) {
	switch want := want.(type) {
	case map[string]any:
		if got, ok := got.(map[string]any); ok {
			for name, value := range want {
				// Answer times are saved only every few seconds, so the fixture's backup may lack the last ones.
				if path == ".total" && name == "answers" {
					continue
				}
				if _, isText := value.(string); !isText || !slices.Contains(volatileTexts, name) {
					found = append(found, differences(path+"."+name, got[name], value)...)
				}
			}
			return found
		}
	case []any:
		if got, ok := got.([]any); ok && len(got) == len(want) {
			for i := range want {
				found = append(found, differences(fmt.Sprintf("%s[%d]", path, i), got[i], want[i])...)
			}
			return found
		}
	default:
		if got == want {
			return nil
		}
	}
	return []string{fmt.Sprintf("%s is %v, and the release gave %v", path, got, want)}
}

// checkProduction checks that inspection continues after the upgrade. The old version's API key, job order, recipe,
// model and recorded defects must all still apply.
func (f fixture) checkProduction() {
	cam := f.camera("aoi")
	measure := func(serial string, spot uint8, verdict inspection.Verdict, refusal string) {
		f.t.Helper()
		if o := f.Judge(cam, plate(serial, spot)); o.Verdict != verdict {
			f.t.Errorf("%s: the camera hears %v (%s), want %v", serial, o.Verdict, o.Reason, verdict)
		}
		f.wantRefusal("aoi", serial, refusal)
	}
	measure("NEW-GOOD", noSpot, inspection.Pass, "")
	measure("NEW-BAD", brightSpot, inspection.Fail, "VERDICT")
	measure("FAILED", noSpot, inspection.Fail, "VERDICT")
	f.MustAssay("parts", "repair", "FAILED")
	// Vary the image slightly, because the node does not accept a repeated image as evidence of a repair.
	measure("FAILED", noSpot+1, inspection.Pass, "")
	testutil.CloseCamera(f.t, cam)
	f.MustAssay("challenges", "resume", "line-1/final", "--reason", "the lamp is mended")
	f.wantRefusal("final", "SUSPECT", "SUSPECT")
	f.MustAssay("audit", "verify")
}

func (f fixture) wantRefusal(station, serial, refusal string) {
	f.t.Helper()
	e := f.ask(interlockRequest(station, serial))
	if d := differences("", e.Answer, map[string]any{"allowed": refusal == "", "refusal": refusal}); d != nil {
		f.t.Errorf("%s at %s: got %v, want the refusal %q", serial, station, e.Answer, refusal)
	}
}

func interlockRequest(station, serial string) exchange {
	return exchange{
		Key:  "mes",
		Path: "/v1/interlock?findings=true&line=line-1&station=" + station + "&serial=" + serial,
	}
}

// camera returns a camera stream for the station. The stream names no recipe, so the node uses the recipe from the
// station's job order.
func (f fixture) camera(station string) *camera.Stream {
	return f.NewCamera("top", withCredential(f.t, f.credential("camera")), func(c *camera.StreamConfig) {
		c.Station = station
		c.Recipe = ""
	})
}

// These are grey values for the spot on a test plate. The fixtures' model gives them scores near 0, 0.5 and 1
// respectively.
const (
	noSpot     = 40
	faintSpot  = 140
	brightSpot = 250
)

// plate renders a dark plate, with a spot in one quarter.
func plate(serial string, spot uint8) inspection.Frame {
	const side = 256
	pixels := bytes.Repeat([]byte{noSpot}, side*side)
	for y := range side / 2 {
		copy(pixels[y*side:], bytes.Repeat([]byte{spot}, side/2))
	}
	// Write the serial into the last row of pixels, so that no two parts have the same image.
	copy(pixels[len(pixels)-side:], serial)
	return inspection.Frame{Serial: serial, Image: inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       side,
		Height:      side,
		Stride:      side,
		Data:        inspection.NewBuffer(nil, pixels),
	}}
}
