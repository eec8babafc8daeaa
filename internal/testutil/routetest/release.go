package routetest

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"image"
	"image/png"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	mostFiles      = 1000 // mostFiles is the maximum number of files in one upload to a test set.
	mostDraftParts = 100
	signed         = `"by": "a", "reason": "b"`
)

// pngBuffer lets the PNG encoder reuse one compressor for thousands of images.
type pngBuffer struct{ kept *png.EncoderBuffer }

func (b *pngBuffer) Get() *png.EncoderBuffer     { return b.kept }
func (b *pngBuffer) Put(kept *png.EncoderBuffer) { b.kept = kept }

// smallImages returns n different PNG files. Each has enough contrast to be accepted as a recipe's template image.
func smallImages(n int) [][]byte {
	encoder := png.Encoder{CompressionLevel: png.BestSpeed, BufferPool: &pngBuffer{}}
	im := image.NewGray(image.Rect(0, 0, 32, 32))
	copy(im.Pix[len(im.Pix)/2:], bytes.Repeat([]byte{255}, len(im.Pix)/2))
	files := make([][]byte, n)
	for i := range files {
		binary.BigEndian.PutUint32(im.Pix, uint32(i))
		var file bytes.Buffer
		// Encode cannot fail, because the image is valid and the writer is a bytes.Buffer.
		_ = encoder.Encode(&file, im)
		files[i] = file.Bytes()
	}
	return files
}

// largestTestSets returns API calls that fill and then empty two test sets, one over gRPC and one over HTTP. They must
// run after the calls from largestDecisions, which label the frames that go into the sets.
func largestTestSets(images [][]byte) []routeCall {
	const service = "/assay.v1.TestSetService/"
	const first, second = `"name": "boards:first", `, "boards:second"
	// ids builds the longest list that a request allows, by repeating n distinct IDs.
	ids := func(field string, n int, id func(i int) string) string {
		return fmt.Sprintf(`%s, %q: [%s]}`, signed, field, repeated(testset.MaxPinnedItems, ",", func(i int) string {
			return `"` + id(i%n) + `"`
		}))
	}
	wide := func(i int) string { return seededID(widePart + i) }
	results := ids("results", widePart-1+inspection.MaxDispositions, func(i int) string { return seededID(i + 1) })
	files := ids("items", mostFiles, func(i int) string { return fmt.Sprintf("%.16x", sha256.Sum256(images[i])) })
	relabelled := `"truth": "TRUTH_GOOD", "items": [` + repeated(mostFiles, ",", func(i int) string {
		return fmt.Sprintf(`"%.16x"`, sha256.Sum256(images[i-1]))
	}) + "], "
	stream := func(n int) string {
		return `{"header": {` + first + signed + "}}\n" + repeated(n, "\n", func(i int) string {
			return fmt.Sprintf(`{"file": {"name": "%d.png", "defective": true, "format": "IMAGE_FORMAT_PNG"}}
				{"chunk": %q}`, i, base64.StdEncoding.EncodeToString(images[i-1]))
		})
	}
	form := repeated(mostFiles, "", func(i int) string {
		const part = "--edge\r\nContent-Disposition: form-data; name=\"good\"; filename=\"%d.png\"\r\n\r\n%s\r\n"
		return fmt.Sprintf(part, i, images[i-1])
	})
	return []routeCall{
		{route: service + "AddTestResults", body: "{" + first + results},
		{route: "POST /v1/testsets/{name}/results", id: second, body: "{" + results},
		{route: service + "AddTestFiles", body: stream(mostFiles)},
		{route: service + "AddTestFiles", body: stream(mostFiles + 1), refusal: "at most 1000 files"},
		{
			route:       "POST /v1/testsets/{name}/files",
			id:          second,
			contentType: "multipart/form-data; boundary=edge",
			body:        form + "--edge--\r\n",
		},
		{route: service + "UpdateTestItems", body: "{" + first + relabelled + signed + "}"},
		{route: service + "RemoveTestItems", body: "{" + first + files},
		{route: service + "RemoveTestSet", body: "{" + first + signed + "}"},
		{
			route: "POST /v1/testsets/{name}/items/remove",
			id:    second,
			body:  "{" + ids("items", inspection.MaxDispositions, wide),
		},
		{route: "POST /v1/testsets/{name}/remove", id: second, body: "{" + signed + "}"},
	}
}

// largestContainments returns calls that apply and undo two large containments. The first covers all seeded records,
// and is undone before it finishes, to save time. The second covers only heldLot, and runs to completion. Containments
// run in the background, so the calls wait for their progress.
func largestContainments() []routeCall {
	const service = "/assay.v1.ContainmentService/"
	const step = `{"id": "{made}", ` + signed + "}"
	const (
		planned = assayv1.ContainmentState_CONTAINMENT_STATE_PLANNED
		applied = assayv1.ContainmentState_CONTAINMENT_STATE_APPLIED
		undone  = assayv1.ContainmentState_CONTAINMENT_STATE_UNDONE
	)
	reaches := func(state assayv1.ContainmentState, frames int32) func(*routeWalker) error {
		return untilContainment(frames, func(c *assayv1.Containment) bool { return c.GetState() == state })
	}
	holds := untilContainment(0, func(c *assayv1.Containment) bool { return c.GetUnjudged().GetHeldFrames() > 0 })
	return []routeCall{
		{
			route: service + "CreateContainment",
			body:  `{"by": "a", "scope": {"line": "L1", "from": "2020-01-01T00:00:00Z"}}`,
			then:  reaches(planned, maxStatements+1),
		},
		{route: service + "ApplyContainment", body: step, then: holds},
		{route: service + "UndoContainment", body: step, then: reaches(undone, 0)},
		{
			route: "POST /v1/containments",
			body:  `{"scope": {"lot": "` + heldLot + `"}}`,
			then:  reaches(planned, heldParts),
		},
		{route: "POST /v1/containments/{id}/apply", id: "{made}", body: "{" + signed + "}", then: reaches(applied, 0)},
		{route: "POST /v1/containments/{id}/undo", id: "{made}", body: "{" + signed + "}", then: reaches(undone, 0)},
	}
}

// untilContainment returns a hook that waits until the newest containment satisfies condition, and saves its ID in
// routeWalker.made. The hook fails if the containment covers fewer than the given number of frames.
func untilContainment(frames int32, condition func(*assayv1.Containment) bool) func(*routeWalker) error {
	return func(w *routeWalker) error {
		client := assayv1.NewContainmentServiceClient(w.control)
		for ctx := w.Context(); ; syncutil.Sleep(ctx, cycle) {
			list, err := client.ListContainments(ctx, &assayv1.ListContainmentsRequest{PageSize: 1})
			if err != nil {
				return fmt.Errorf("wait for the containment: %w", err)
			}
			c := list.GetContainments()[0]
			w.made = c.GetId()
			if !condition(c) {
				continue
			}
			if got := c.GetUnjudged().GetFrames(); got < frames {
				return fmt.Errorf("the containment lists %d frames, want at least %d", got, frames)
			}
			return nil
		}
	}
}

// largestDrafts returns API calls that save and release drafts of the maximum size. The draft with the most templates
// is not released, because that would preprocess every template.
func largestDrafts(images [][]byte) []routeCall {
	draft := func(name string, recipes, templates int) string {
		files := repeated(templates, ",", func(i int) string {
			return fmt.Sprintf(`{"name": "%d.png", "data": %q}`, i, base64.StdEncoding.EncodeToString(images[i-1]))
		})
		return "{" + signed + `, "recipes": [` + repeated(recipes, ",", func(i int) string {
			yaml := testutil.BoardRecipe(fmt.Sprintf("%s-%d", name, i))
			return fmt.Sprintf(`{"yaml": %q, "templates": [%s]}`, yaml, files)
		}) + "]}"
	}
	noteID := func(w *routeWalker) error {
		list, err := assayv1.NewDraftServiceClient(w.control).ListDrafts(w.Context(), &assayv1.ListDraftsRequest{})
		if err == nil {
			w.made = list.GetDrafts()[0].GetId()
		}
		return err
	}
	return []routeCall{
		{route: "/assay.v1.DraftService/SaveDraft", body: draft("deep", 1, recipe.MaxTemplates)},
		{route: "/assay.v1.DraftService/SaveDraft", body: draft("first", mostDraftParts, 1), then: noteID},
		{route: "/assay.v1.DraftService/ReleaseDraft", body: `{"id": "{made}", ` + signed + "}"},
		{route: "POST /v1/drafts", body: draft("wide", mostDraftParts+1, 1), refusal: "more than 100 recipes"},
		{route: "POST /v1/drafts", body: draft("second", mostDraftParts, 1), then: noteID},
		{route: "POST /v1/drafts/{id}/release", id: "{made}", body: "{" + signed + "}"},
	}
}

// modelForm returns a call that uploads an invalid model.onnx, filled with zero bytes. The node receives the whole file
// before refusing it.
func modelForm(route string, size int) routeCall {
	const part = "--edge\r\nContent-Disposition: form-data; name=\"file\"; filename=%q\r\n\r\n%s\r\n"
	return routeCall{
		route:       route,
		id:          "m",
		contentType: "multipart/form-data; boundary=edge",
		body: fmt.Sprintf(
			part+part+"--edge--\r\n",
			"model.onnx",
			make([]byte, size),
			"model.yaml",
			"task: detect",
		),
		refusal: "model.onnx",
	}
}
