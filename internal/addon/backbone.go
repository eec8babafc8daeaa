package addon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/catalog/registry"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

const downloadTimeout = 30 * time.Minute

// pinnedFile is a downloadable file, with the size and checksum that it must have.
type pinnedFile struct {
	url    string
	size   int64 // bytes
	sha256 string
}

// dinoCheckpoint identifies the weights of the DINOv2-small model, the only file that a node downloads from the
// internet. scripts/fine.sh refers to the same file and checksum.
var dinoCheckpoint = pinnedFile{
	url:    "https://huggingface.co/facebook/dinov2-small/resolve/main/model.safetensors",
	size:   88_249_960,
	sha256: "ae1e99fcefd534ed978cdeb8326f08030c96e28b7a81ffcbc98a857c84d14be1",
}

func (f pinnedFile) matches(data []byte) bool { return models.Describe("", data).SHA256 == f.sha256 }

func (f pinnedFile) download(ctx context.Context) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, f.url, http.NoBody)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server answers %s", resp.Status)
	}
	data, err := io.ReadAll(io.LimitReader(resp.Body, f.size+1))
	if err != nil {
		return nil, err
	}
	if !f.matches(data) {
		return nil, errors.New("the file does not have the expected SHA-256")
	}
	return data, nil
}

func downloadBackbone(ctx context.Context) (registry.AddonFiles, error) {
	checkpoint, err := dinoCheckpoint.download(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: the download has failed (%s): download %s on another computer, and upload it",
			inspection.ErrRefused, err.Error(), dinoCheckpoint.url)
	}
	return backboneFiles(checkpoint)
}

// backboneFiles converts a DINOv2 model file into an add-on that Assay can install. It takes only the weights from the
// input, and generates a new ONNX graph around them.
func backboneFiles(sent ...[]byte) (registry.AddonFiles, error) {
	dino, err := readBackbone(sent[0])
	if err != nil || len(sent) > 1 {
		return nil, fmt.Errorf("%w: this is not DINOv2-small, or it is damaged: give only the file %s",
			inspection.ErrInvalid, dinoCheckpoint.url)
	}
	file, err := dino.File()
	return registry.AddonFiles{train.BackboneFile: file}, err
}

// readBackbone reads the DINOv2 weights from a file in one of two formats. The file is either the original download
// (dinoCheckpoint) or Assay's converted train.BackboneFile. Both are verified by a checksum.
func readBackbone(file []byte) (*graph.DINO, error) {
	if !dinoCheckpoint.matches(file) {
		return graph.ReadDINO(file)
	}
	weights, err := onnx.ReadSafetensors(file)
	if err != nil {
		return nil, err
	}
	return graph.NewDINO(weights)
}
