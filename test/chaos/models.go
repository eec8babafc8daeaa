package chaos

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/test/testbed"
)

// pushedProduct is the name that the modelPushed scenario uses for its model, recipe and station. The model and recipe
// are uploaded through the API, not read from files.
const pushedProduct = "pushed"

// modelPushed checks that an uploaded model and recipe stay available when the node that received them dies:
//   - Both are uploaded to node b while node c is off.
//   - Node b is killed and node c starts.
//   - The camera fails over to node c, which must be able to use both.
//
// The scenario also activates a new version of the model that the other stations are using.
func modelPushed(p *plant) {
	p.ledger.timeStations(everyStation)
	p.c.Kill()
	digest := p.b.pushProduct()
	p.b.pushAndActivate("tiny", "2")

	cfg := camera.DefaultStream()
	cfg.Line = lineName
	cfg.Station = pushedProduct
	cfg.Camera = views[0]
	cfg.Recipe = pushedProduct
	cfg.Addrs = []string{p.b.Addr(testbed.GRPCPort), p.c.Addr(testbed.GRPCPort)}
	stream, err := camera.NewStream(cfg, p.log)
	p.must(err)
	p.expectProduct(stream, "before", digest)

	p.b.Kill()
	p.c.start()
	p.await("node c to have the product", func() bool {
		var list assayv1.ListRecipesResponse
		ready := p.c.get("/v1/recipes", time.Second).decode(&list) == nil
		for _, r := range list.GetRecipes() {
			ready = ready && r.GetReady()
		}
		return ready
	})
	p.expectProduct(stream, "after", digest)
	p.must(stream.Close(p.ctx))
	p.b.Launch()
	p.expectYes(3)
}

// pushProduct uploads the model and the recipe of pushedProduct, and returns the model's digest.
func (n *node) pushProduct() string {
	digest := n.pushAndActivate(pushedProduct, "1")
	const recipe = `{"by": "chaos", "reason": "a new product", ` +
		`"yaml": "{name: %s, model: %[1]s, budget: 5s, fallback: REVIEW, classes: {'*': {reject_at: 0.5}}}"}`
	n.mustPost("/v1/recipes", fmt.Sprintf(recipe, pushedProduct))
	return digest
}

// expectProduct sends one defective and one good part. It checks that the model with the given digest gives them FAIL
// and PASS, and that the interlock allows only the good part.
func (p *plant) expectProduct(stream *camera.Stream, batch, digest string) {
	serial := func(v inspection.Verdict) string {
		return fmt.Sprint(pushedProduct, "-", batch, "-", v)
	}
	for _, want := range []inspection.Verdict{inspection.Fail, inspection.Pass} {
		ticket, err := stream.Send(p.ctx, inspection.Frame{Serial: serial(want), Image: paint(want == inspection.Fail)})
		p.must(err)
		o, err := ticket.Settled(p.ctx)
		p.must(err)
		if o.Answer == nil || o.Answer.Judgement.Verdict != want || o.Answer.Judgement.Model.Digest != digest {
			p.must(
				fmt.Errorf("part %s is %v (%s), want %v by the pushed model", serial(want), o.Verdict, o.Reason, want),
			)
		}
	}
	allowed := func(v inspection.Verdict) bool {
		path := fmt.Sprintf("/v1/interlock?line=%s&station=%s&serial=%s", lineName, pushedProduct, serial(v))
		return p.a.get(path, 5*time.Second).status == http.StatusOK
	}
	p.await("the yes for "+serial(inspection.Pass), func() bool {
		return allowed(inspection.Pass)
	})
	if allowed(inspection.Fail) {
		p.must(fmt.Errorf("the defective part %s has a yes", serial(inspection.Fail)))
	}
}

func (n *node) mustPost(path, body string) {
	if r := n.call(http.MethodPost, path, body, waitTimeout); r.status != http.StatusOK {
		n.plant.must(fmt.Errorf("POST %s at node %s: status %d: %s", path, n.name, r.status, r.body))
	}
}

// pushAndActivate pushes and activates a copy of the model "tiny" as name@version, and returns its unique digest.
func (n *node) pushAndActivate(name, version string) string {
	p := n.plant
	conn, err := grpc.NewClient(n.Addr(testbed.GRPCPort), grpc.WithTransportCredentials(insecure.NewCredentials()))
	p.must(err)
	defer conn.Close()
	push, err := assayv1.NewModelServiceClient(conn).PushModel(p.ctx)
	p.must(err)
	header := &assayv1.PushHeader{Name: name, Version: version, By: "chaos"}
	p.must(push.Send(&assayv1.PushModelRequest{Message: &assayv1.PushModelRequest_Header{Header: header}}))
	for _, file := range []string{models.GraphFile, models.ManifestFile} {
		data, err := os.ReadFile(filepath.Join(p.Models, "tiny", "1", file))
		p.must(err)
		if file == models.ManifestFile {
			data = fmt.Appendf(data, "# pushed as %s@%s\n", name, version)
		}
		f := models.Describe(file, data)
		announced := &assayv1.PushFile{Name: f.Name, Size: f.Size, Sha256: f.SHA256}
		p.must(push.Send(&assayv1.PushModelRequest{Message: &assayv1.PushModelRequest_File{File: announced}}))
		p.must(push.Send(&assayv1.PushModelRequest{Message: &assayv1.PushModelRequest_Chunk{Chunk: data}}))
	}
	pushed, err := push.CloseAndRecv()
	p.must(err)
	drafts := assayv1.NewDraftServiceClient(conn)
	save, err := drafts.SaveDraft(p.ctx)
	p.must(err)
	p.must(save.Send(&assayv1.SaveDraftRequest{Models: []string{name + "@" + version}, By: "chaos"}))
	saved, err := save.CloseAndRecv()
	p.must(err)
	n.mustPost("/v1/drafts/"+saved.GetDraft().GetId()+"/release", `{"by": "chaos", "reason": "a new version"}`)
	return pushed.GetModel().GetDigest()
}
