// Package addon installs add-ons, which are pretrained models that are not built into the program. There are two:
//   - A model that reads printed text.
//   - A larger feature extractor (backbone), needed to train defect models of the grade "fine".
//
// This package validates the files, and the model registry stores and distributes them.
package addon

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/tools/text"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/catalog"
	"github.com/assay-vision/assay/internal/plant/catalog/registry"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/teach/train"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// The kinds of add-on.
const (
	kindText     = "text"
	kindBackbone = "backbone"
)

// peerWait is how long an installation waits for the other nodes to fetch the files.
const peerWait = 2 * time.Minute

// Deps are the dependencies of a Service.
type Deps struct {
	Plant    *revisions.Log
	Registry *registry.Registry
	Peers    catalog.Peers
	Runtime  inspection.NetworkRuntime
	// ModelsDir is the folder in which a feature extractor (backbone) may have been installed by hand.
	ModelsDir string
}

// Service lists and installs add-ons. It is safe for concurrent use.
type Service struct {
	deps Deps
	// installing allows only one installation at a time, because an installation keeps all its files in memory.
	installing sync.Mutex
}

// New returns a Service.
func New(deps Deps) *Service { return &Service{deps: deps} }

// installed returns the plant's add-ons, the newest first.
func (s *Service) installed() []inspection.ConfigRevision {
	all := s.deps.Plant.AllActive(inspection.RevisionAddon)
	slices.SortStableFunc(all, func(a, b inspection.ConfigRevision) int { return b.At.Compare(a.At) })
	return all
}

func kindOf(id string) string {
	kind, _, _ := strings.Cut(id, "-")
	return kind
}

// Backbone returns the ONNX file of the pretrained DINOv2 network. It takes the file from the newest installed add-on
// or, if there is none, from train.FindBackbone. The error wraps fs.ErrNotExist if there is no such file, and
// inspection.ErrNotReady while this node is still fetching it.
func (s *Service) Backbone() ([]byte, error) {
	for _, r := range s.installed() {
		if kindOf(r.Name) != kindBackbone {
			continue
		}
		files, err := s.deps.Registry.Addon(r.Name)
		if err != nil {
			return nil, err
		}
		return fs.ReadFile(files, train.BackboneFile)
	}
	return train.FindBackbone(s.deps.ModelsDir)
}

// install validates and stores an add-on, and then waits for the running nodes to fetch it. The response has a warning
// for each node that failed to do so.
func (s *Service) install(ctx context.Context, sent upload, author string) (*assayv1.InstallAddonResponse, error) {
	by := inspection.Activation{By: author, Reason: "uploaded"}
	var files registry.AddonFiles
	var err error
	switch {
	case sent.kind == kindText:
		files, err = s.textFiles(sent.files)
	case sent.kind == kindBackbone && len(sent.files) == 0:
		by.Reason = "downloaded from " + dinoCheckpoint.url
		files, err = downloadBackbone(ctx)
	case sent.kind == kindBackbone:
		files, err = backboneFiles(slices.Collect(maps.Values(sent.files))...)
	default:
		err = fmt.Errorf("%w: kind %.40q: use text or backbone", inspection.ErrInvalid, sent.kind)
	}
	if err != nil {
		return nil, err
	}
	if err := s.deps.Registry.InstallAddon(ctx, sent.kind, files, by); err != nil {
		return nil, err
	}
	ref := files.Ref(sent.kind)
	resp := &assayv1.InstallAddonResponse{Id: ref.Name}
	ctx, cancel := context.WithTimeout(ctx, peerWait)
	defer cancel()
	for node, err := range s.deps.Peers.WarmModel(ctx, ref, "") {
		resp.Warnings = append(
			resp.Warnings,
			fmt.Sprintf(
				"node %s does not have the model yet (%v): check its status before you use the model",
				node,
				err,
			),
		)
	}
	slices.Sort(resp.Warnings)
	return resp, nil
}

// textFiles validates the uploaded files of a text recognition model. Each file is identified only by its extension,
// because a browser renames a file that is downloaded twice.
func (s *Service) textFiles(sent map[string][]byte) (registry.AddonFiles, error) {
	const remedy = "give inference.onnx and inference.yml from huggingface.co/PaddlePaddle/PP-OCRv6_small_rec_onnx"
	names := map[string]string{".onnx": "inference.onnx", ".yml": "inference.yml", ".yaml": "inference.yml"}
	files := registry.AddonFiles{}
	for sentName, data := range sent {
		name := names[strings.ToLower(path.Ext(sentName))]
		if name == "" || files[name] != nil {
			return nil, fmt.Errorf("%w: %.80q is not part of a text model: %s", inspection.ErrInvalid, sentName, remedy)
		}
		files[name] = data
	}
	if err := text.CheckModel(files.Ref(kindText).Name, files.FS(), s.deps.Runtime); err != nil {
		return nil, fmt.Errorf("%w: the files contain no text model (%s): %s",
			inspection.ErrInvalid, err.Error(), remedy)
	}
	return files, nil
}
