// Package addon installs the pretrained models that are not part of the program: the text model, and the backbone of
// grade fine. It checks their files, and leaves storage and distribution to the model registry. See ADR 0124.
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
	"github.com/assay-vision/assay/internal/teach"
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
	Plant     *revisions.Log
	Registry  *registry.Registry
	Peers     catalog.Peers
	Runtime   inspection.NetworkRuntime
	ModelsDir string // may have a backbone that was put there by hand
}

// Service lists and installs add-ons. It is safe for concurrent use.
type Service struct {
	deps       Deps
	installing sync.Mutex // an installation holds its files in memory, so only one runs at a time
}

// New returns a Service.
func New(deps Deps) *Service { return &Service{deps: deps} }

// installed returns the plant's add-ons, the newest first.
func (s *Service) installed() []inspection.Revision {
	all := s.deps.Plant.AllActive(inspection.RevisionAddon)
	slices.SortStableFunc(all, func(a, b inspection.Revision) int { return b.At.Compare(a.At) })
	return all
}

func kindOf(id string) string {
	kind, _, _ := strings.Cut(id, "-")
	return kind
}

// Backbone returns the newest installed backbone of grade fine, or else that of teach.FindBackbone. The error wraps
// fs.ErrNotExist if there is none, and inspection.ErrNotReady while this node fetches it.
func (s *Service) Backbone() ([]byte, error) {
	for _, r := range s.installed() {
		if kindOf(r.Name) != kindBackbone {
			continue
		}
		files, err := s.deps.Registry.Addon(r.Name)
		if err != nil {
			return nil, err
		}
		return fs.ReadFile(files, teach.BackboneFile)
	}
	return teach.FindBackbone(s.deps.ModelsDir)
}

// install checks the files that were sent, and returns when the running nodes have them or have failed to fetch them.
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
	for node, err := range s.deps.Peers.WarmModel(ctx, ref, true) {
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

// textFiles tells the files apart by their extensions, because a browser renames a second download.
func (s *Service) textFiles(sent map[string][]byte) (registry.AddonFiles, error) {
	const remedy = "give inference.onnx and inference.yml from huggingface.co/PaddlePaddle/PP-OCRv6_small_rec_onnx"
	names := map[string]string{".onnx": "inference.onnx", ".yml": "inference.yml", ".yaml": "inference.yml"}
	files := registry.AddonFiles{}
	for sentName, data := range sent {
		name := names[strings.ToLower(path.Ext(sentName))]
		if name == "" || files[name] != nil {
			return nil, fmt.Errorf("%w: %.80q is no part of a text model: %s", inspection.ErrInvalid, sentName, remedy)
		}
		files[name] = data
	}
	if err := text.CheckModel(files.Ref(kindText).Name, files.FS(), s.deps.Runtime); err != nil {
		return nil, fmt.Errorf("%w: the files are no text model (%s): %s", inspection.ErrInvalid, err.Error(), remedy)
	}
	return files, nil
}
