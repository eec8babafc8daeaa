package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/cli/demo"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	newProduct     = "cover"
	trainingCovers = 20
)

// showNewProduct teaches a product at the first node, adds an empty node to nodes, kills the first one, and has the
// product's parts judged.
func showNewProduct(ctx context.Context, a *cli.App, plant clusterPlant, nodes *childNodes) error {
	first := (*nodes)[0]
	fmt.Fprintf(a.Out, "\nA new product arrives. An engineer teaches it at %s, from %d good pump covers ...\n",
		nodeName(0), trainingCovers)
	model, err := teachCovers(ctx, first)
	if err != nil {
		return fmt.Errorf("teach at %s: %w", nodeName(0), err)
	}
	fmt.Fprintf(a.Out, "The recipe %q and its model %s@%s (digest %.12s) are active.\n",
		newProduct, model.GetName(), model.GetVersion(), model.GetDigest())

	name := nodeName(clusterNodes)
	fmt.Fprintf(a.Out, "%s joins with an empty disk: nobody has copied a recipe or a model to it.\n", name)
	start := time.Now()
	newcomer, err := plant.launch(ctx, clusterNodes, "")
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	*nodes = append(*nodes, newcomer)
	if err := waitForProduct(ctx, newcomer, model); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	fmt.Fprintf(a.Out, "%s has fetched both, and is ready for covers %.1f s after its start.\n",
		name, time.Since(start).Seconds())

	first.Kill()
	fmt.Fprintf(a.Out, "%s gets SIGKILL. The covers' camera knows only %[1]s and %s.\n\n", nodeName(0), name)
	return judgeCovers(ctx, a, []string{first.GRPC, newcomer.GRPC})
}

// teachCovers creates the product as the review page does.
func teachCovers(ctx context.Context, n *childnode.Node) (*assayv1.ModelRef, error) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	err := errors.Join(
		form.WriteField("name", newProduct),
		form.WriteField("by", "Eve"),
		form.WriteField("size", "256"),
	)
	for i := 0; i < trainingCovers && err == nil; i++ {
		err = addCover(form, i)
	}
	if err := errors.Join(err, form.Close()); err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+n.HTTP+"/v1/products", &body)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", form.FormDataContentType())
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s: %s", resp.Status, text)
	}
	var created assayv1.CreateProductResponse
	err = protojson.Unmarshal(text, &created)
	return created.GetModel(), err
}

func addCover(form *multipart.Writer, number int) error {
	data, err := parts.JPEG(number, parts.Good)
	if err != nil {
		return err
	}
	file, err := form.CreateFormFile("image", parts.Serial(number)+".jpg")
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	return err
}

// waitForProduct waits until a node is ready, and judges the product with this model.
func waitForProduct(ctx context.Context, n *childnode.Node, model *assayv1.ModelRef) error {
	conn, err := n.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	err = pollUntil(ctx, "it can judge the new product", func(ctx context.Context) (bool, error) {
		resp, err := assayv1.NewRecipeServiceClient(conn).ListRecipes(ctx, &assayv1.ListRecipesRequest{})
		return slices.ContainsFunc(resp.GetRecipes(), func(r *assayv1.Recipe) bool {
			return r.GetReady() && r.GetModel().GetDigest() == model.GetDigest()
		}), err
	})
	if err != nil {
		return err
	}
	return n.WaitReady(ctx, demo.ReportWaiting)
}

// judgeCovers sends good and defective covers that the model has not seen, and checks each verdict.
func judgeCovers(ctx context.Context, a *cli.App, addrs []string) (err error) {
	s, err := a.OpenStream(ctx, cli.CameraFlags{
		Nodes:          addrs,
		Line:           "demo",
		Station:        "covers",
		Camera:         "cam-1",
		Recipe:         newProduct,
		ConnectTimeout: demo.FrameTimeout,
	}, nil)
	if err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, cli.CloseStream(ctx, s, demo.FrameTimeout))
	}()
	var kinds []parts.Defect
	for _, defect := range parts.Defects() {
		kinds = append(kinds, parts.Good, defect)
	}
	var rows [][]string
	wrong := 0
	for i, kind := range kinds {
		number := 100 + i
		data, err := parts.JPEG(number, kind)
		if err != nil {
			return err
		}
		ticket, err := s.Send(ctx, inspection.Frame{
			Serial: parts.Serial(number),
			Budget: demo.FrameTimeout,
			Image:  inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, data)},
		})
		if err != nil {
			return err
		}
		o, err := ticket.Settled(ctx)
		if err != nil {
			return err
		}
		node := "nobody"
		if cli.JudgedByModel(o) {
			node = o.Answer.Judgement.Node
		}
		if !cli.JudgedByModel(o) || (o.Verdict == inspection.Pass) != (kind == parts.Good) {
			wrong++
		}
		rows = append(rows, []string{o.Frame.Serial, string(kind), o.Verdict.String(), node})
	}
	err = a.PrintGrid([]cli.Column{{Name: "SERIAL"}, {Name: "IN TRUTH"}, {Name: "VERDICT"}, {Name: "JUDGED BY"}}, rows)
	if err != nil {
		return err
	}
	if wrong > 0 {
		return &cli.CheckError{Reason: fmt.Sprintf("%d of %d covers got no verdict, or a wrong one", wrong, len(kinds))}
	}
	_, err = fmt.Fprintf(a.Out,
		"\nAll %d covers were judged without %s: the good ones pass, and the defective ones wait for an operator.\n",
		len(kinds), nodeName(0))
	return err
}
