package ort

import (
	"errors"
	"slices"
	"sync"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/session"
	"github.com/assay-vision/assay/models"
	graphs "github.com/assay-vision/assay/models/onnx"
)

// stage is a graph, or part of a graph, that runs in one ONNX Runtime session.
type stage struct {
	bytes           []byte
	inputs, outputs []string
	// passed lists the outputs that feed later stages. It is nil for the last stage.
	passed []graphs.Tensor
	// digest identifies the stage's graph. It is set only for a backbone, so that models with the same backbone can
	// share one session.
	digest models.Fingerprint
}

func (s stage) isShared() bool { return s.digest != models.Fingerprint{} }

// stagesOf splits a graph into three stages: preprocessing, backbone and head. The purpose is to let models share the
// backbone's weights, which ONNX Runtime's Go binding allows only by sharing a whole session.
// A backbone of two stages gives five stages in all, because the model has nodes of its own between the two. A model
// that runs the backbone at two scales has each shared stage twice, and both use the same session.
func stagesOf(g *session.Graph) []stage {
	inputs := g.InputNames()
	outputs := g.OutputNames()
	whole := []stage{{bytes: g.Bytes, inputs: inputs, outputs: outputs}}
	file := g.Info.File
	backbone, ok := file.Backbone()
	if !ok || g.CastsOutputs() || !slices.Equal(inputs, namesOf(file.Inputs)) {
		return whole
	}
	var stages []stage
	addOwn := func(from, to []graphs.Tensor) {
		part, isComplete := graphs.Extract(g.Bytes, from, to)
		ok = ok && isComplete
		stages = append(stages, stage{bytes: part, inputs: namesOf(from), outputs: namesOf(to), passed: to})
	}
	addShared := func(from, to []graphs.Tensor) {
		for i := range from {
			part, isComplete := graphs.ExtractShared(g.Bytes, from[i], to[i])
			ok = ok && isComplete
			digest := models.FingerprintOf(part)
			stages = append(
				stages,
				stage{bytes: part, inputs: []string{from[i].Name}, passed: to[i:][:1], digest: digest},
			)
		}
	}
	addOwn(file.Inputs, slices.Concat(backbone.Inputs, backbone.Bypass))
	addShared(backbone.Inputs, backbone.Outputs)
	forHead := slices.Concat(backbone.Outputs, backbone.Bypass)
	if second := backbone.Second; second != nil {
		addOwn(forHead, slices.Concat(second.Inputs, second.Bypass))
		addShared(second.Inputs, second.Outputs)
		forHead = slices.Concat(second.Outputs, second.Bypass, backbone.Bypass)
	}
	addOwn(forHead, file.Outputs)
	// The graph cannot be split. Either a stage needs an input besides the marked tensors, or another program has
	// edited the graph.
	if !ok {
		return whole
	}
	head := &stages[len(stages)-1]
	head.outputs = outputs
	head.passed = nil
	return stages
}

func namesOf(tensors []graphs.Tensor) (names []string) {
	for _, t := range tensors {
		names = append(names, t.Name)
	}
	return names
}

// chain is one copy of a model that is ready to run. It lists the loaded stages of the model's graph in the order in
// which they run.
type chain []loadedStage

type loadedStage struct {
	session *onnx.DynamicAdvancedSession
	inputs  []string
	passed  []graphs.Tensor
	release func() error
}

func (t Target) newChain(stages []stage, settings runSettings) (n chain, err error) {
	for _, s := range stages {
		loaded := loadedStage{inputs: s.inputs, passed: s.passed}
		load := func() (*onnx.DynamicAdvancedSession, error) { return t.loadStage(s, settings) }
		if s.isShared() {
			s.inputs = []string{graphs.SharedInput}
			s.outputs = []string{graphs.SharedOutput}
			key := backboneKey{s.digest, settings.threads, settings.fastInt8}
			loaded.session, err = backbones.acquire(key, load)
			loaded.release = func() error { return backbones.release(key) }
		} else {
			loaded.session, err = load()
			loaded.release = loaded.session.Destroy
		}
		if err != nil {
			return nil, errors.Join(err, n.destroy())
		}
		n = append(n, loaded)
	}
	return n, nil
}

// betweenStages is a pool of *[]float32 buffers for the tensors that are passed between stages. All models share it.
var betweenStages = sync.Pool{New: func() any { return new([]float32) }}

// run passes a batch of the given size through each stage in turn. ONNX Runtime allocates every element of outputs that
// is nil.
func (n chain) run(size int, inputs, outputs []onnx.Value) error {
	if len(n) == 1 {
		return n[0].session.Run(inputs, outputs)
	}
	var passed []onnx.Value
	var borrowed []*[]float32
	defer func() {
		for i, tensor := range passed {
			_ = tensor.Destroy()
			betweenStages.Put(borrowed[i])
		}
	}()
	byName := map[string]onnx.Value{}
	for i, s := range n[:len(n)-1] {
		first := len(passed)
		for _, t := range s.passed {
			shape := append(onnx.Shape{int64(size)}, t.Shape[1:]...)
			memory, _ := betweenStages.Get().(*[]float32)
			if int64(len(*memory)) < shape.FlattenedSize() {
				*memory = make([]float32, shape.FlattenedSize())
			}
			tensor, err := onnx.NewTensor(shape, (*memory)[:shape.FlattenedSize()])
			if err != nil {
				return err
			}
			borrowed = append(borrowed, memory)
			passed = append(passed, tensor)
			byName[t.Name] = tensor
		}
		if err := s.session.Run(inputs, passed[first:]); err != nil {
			return err
		}
		inputs = nil
		for _, name := range n[i+1].inputs {
			inputs = append(inputs, byName[name])
		}
	}
	return n[len(n)-1].session.Run(inputs, outputs)
}

func (n chain) destroy() (err error) {
	for _, s := range n {
		err = errors.Join(err, s.release())
	}
	return err
}

// backbones caches the sessions of the pretrained feature extractors that models share. It is process-wide, like ONNX
// Runtime's environment.
var backbones = sharedSessions{byKey: map[backboneKey]*sharedSession{}}

type backboneKey struct {
	digest   models.Fingerprint
	threads  int
	fastInt8 bool
}

type sharedSessions struct {
	// mu guards byKey. It is not held while a session loads, because that is slow and would block inspections that are
	// releasing a session.
	mu    sync.Mutex
	byKey map[backboneKey]*sharedSession
}

type sharedSession struct {
	get   func() (*onnx.DynamicAdvancedSession, error)
	users int
}

func (s *sharedSessions) acquire(
	key backboneKey,
	load func() (*onnx.DynamicAdvancedSession, error),
) (*onnx.DynamicAdvancedSession, error) {
	s.mu.Lock()
	shared := s.byKey[key]
	if shared == nil {
		shared = &sharedSession{get: sync.OnceValues(load)}
		s.byKey[key] = shared
	}
	shared.users++
	s.mu.Unlock()
	loaded, err := shared.get()
	if err != nil {
		return nil, errors.Join(err, s.release(key))
	}
	return loaded, nil
}

// release drops a reference to a shared session, and frees the session when no users remain.
func (s *sharedSessions) release(key backboneKey) error {
	s.mu.Lock()
	shared := s.byKey[key]
	shared.users--
	last := shared.users == 0
	if last {
		delete(s.byKey, key)
	}
	s.mu.Unlock()
	if loaded, err := shared.get(); last && err == nil {
		return loaded.Destroy()
	}
	return nil
}
