package text

import (
	"errors"
	"fmt"
	"image"
	"io/fs"
	"math"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
	"golang.org/x/image/draw"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

const modelRemedy = "have an admin install huggingface.co/PaddlePaddle/PP-OCRv6_small_rec_onnx under System > Add-ons, " +
	"and choose it as the tool's model"

const (
	inputHeight = 48
	// Narrower images are padded with zeros to this width, as the model's own software (PP-OCR) does.
	minInputWidth = 320
	maxInputWidth = 3200
	negligible    = 1e-6
	// dotBlur is the standard deviation, in pixels of the model's input, with which join_dots blurs. It is the same for
	// every line, because trying several values until the text matches would let wrong print pass.
	dotBlur = 1.4
)

// recogniser is a loaded text recognition model.
type recogniser struct {
	network    inspection.Network
	characters []rune // characters maps each of the model's output indices to a character.
	alphabet   alphabet
}

var (
	recognisers sync.Map // cache of loaded models, keyed by checker.model
	loading     sync.Mutex
)

// loadRecogniser returns a text recognition model, loading it if necessary. The argument model is the ID of an
// installed add-on or an absolute directory path. If runtime is nil, the model must already be loaded.
func loadRecogniser(model string, runtime inspection.NetworkRuntime) (_ *recogniser, err error) {
	files := os.DirFS(model)
	if runtime != nil && !path.IsAbs(model) {
		addons, ok := runtime.(inspection.AddonSource)
		if !ok {
			return nil, fmt.Errorf("%w: only a node has the text model %s: run this through the node, or use model_dir",
				inspection.ErrUnavailable, model)
		}
		if files, err = addons.Addon(model); err != nil {
			return nil, err
		}
	}
	r, err := openOnce(model, files, runtime)
	if err != nil {
		return nil, fmt.Errorf("%w: no text model in %s (%s): %s",
			inspection.ErrUnavailable, model, err.Error(), modelRemedy)
	}
	return r, nil
}

// CheckModel checks that the given files form a working text recognition model. They must include inference.onnx, and a
// character list in either that file's metadata or inference.yml. The model stays cached under id, so id must uniquely
// identify the files' content.
func CheckModel(id string, files fs.FS, runtime inspection.NetworkRuntime) error {
	_, err := openOnce(id, files, runtime)
	return err
}

func openOnce(model string, files fs.FS, runtime inspection.NetworkRuntime) (*recogniser, error) {
	// Lock only if this call may load a model. Inspections pass a nil runtime, so they never wait for a load.
	if runtime != nil {
		loading.Lock()
		defer loading.Unlock()
	}
	if known, ok := recognisers.Load(model); ok {
		return known.(*recogniser), nil
	}
	r, err := openRecogniser(files, runtime)
	if err == nil {
		recognisers.Store(model, r)
	}
	return r, err
}

func openRecogniser(dir fs.FS, runtime inspection.NetworkRuntime) (*recogniser, error) {
	graph, err := fs.ReadFile(dir, "inference.onnx")
	if err != nil {
		return nil, err
	}
	if runtime == nil {
		return nil, errors.New("nothing here can run it")
	}
	network, metadata, err := runtime.OpenNetwork(graph)
	if err != nil {
		return nil, err
	}
	// Read the character list from the metadata, where RapidOCR stores it. PaddlePaddle stores the list in a separate
	// file instead.
	dictionary := slices.Collect(strings.Lines(metadata["character"]))
	if len(dictionary) == 0 {
		if dictionary, err = readDictionary(dir); err != nil {
			return nil, err
		}
	}
	r := &recogniser{network: network, characters: []rune{blank}, alphabet: alphabet{}}
	for _, entry := range append(dictionary, " ") {
		first, _ := utf8.DecodeRuneInString(entry)
		r.characters = append(r.characters, first)
		r.alphabet[first] = true
		r.alphabet[fold(first)] = true
	}
	// Read a blank line to check the graph and warm it up.
	_, err = r.read(image.NewGray(image.Rect(0, 0, minInputWidth, inputHeight)), checker{})
	return r, err
}

func readDictionary(dir fs.FS) ([]string, error) {
	var config struct {
		PostProcess struct {
			// Characters uses yaml.Node, because decoding into a string would treat the character ~ as null.
			Characters []yaml.Node `yaml:"character_dict"`
		} `yaml:"PostProcess"`
	}
	text, err := fs.ReadFile(dir, "inference.yml")
	if err == nil {
		err = yaml.Unmarshal(text, &config)
	}
	var dictionary []string
	for _, n := range config.PostProcess.Characters {
		dictionary = append(dictionary, n.Value)
	}
	return dictionary, err
}

// read runs the network on an upright line of text. The network's input has the shape [1, 3, 48, W] with values from -1
// to 1, and its output is [1, W/8, classes]. The checker's expected text is used only to check for stray ink.
func (r *recogniser) read(line *image.Gray, c checker) (l lattice, _ error) {
	filled := min(max(line.Rect.Dx()*inputHeight/line.Rect.Dy(), 1), maxInputWidth)
	scaled := image.NewRGBA(image.Rect(0, 0, filled, inputHeight)) // the scaler has a fast path only for RGBA
	draw.BiLinear.Scale(scaled, scaled.Rect, line, line.Rect, draw.Src, nil)
	width := max(filled, minInputWidth)
	plane := make([]float32, width*inputHeight)
	input := image.NewGray(scaled.Rect)
	for i := range input.Pix {
		input.Pix[i] = scaled.Pix[4*i]
	}
	if c.joinDots {
		input = joinDots(input)
	}
	for i, grey := range input.Pix {
		plane[i/filled*width+i%filled] = float32(grey)/127.5 - 1
	}
	output, shape, err := r.network(slices.Repeat(plane, 3), 1, 3, inputHeight, int64(width))
	if err != nil {
		return l, err
	}
	if len(shape) != 3 || shape[2] != int64(len(r.characters)) {
		return l, fmt.Errorf("its output has the shape %v, and its dictionary %d classes", shape, len(r.characters))
	}
	var best []rune
	var glyphs []glyph
	stepWidth := float64(width) / float64(shape[1])
	previous := 0
	for classes := range slices.Chunk(output, len(r.characters)) {
		step := map[rune]float64{}
		top := 0
		sum := 0.0
		for i, p := range classes {
			sum += math.Abs(float64(p))
			if p > negligible {
				step[c.normalise(r.characters[i])] += float64(p)
				if r.characters[i] == 'l' && c.normalise('l') != '1' { // a lower-case l may be either an L or a 1
					step['1'] += float64(p)
				}
			}
			if p > classes[top] {
				top = i
			}
		}
		if !(math.Abs(sum-1) < 0.01) {
			return l, errors.New("its outputs are not probabilities")
		}
		if top != 0 && top != previous {
			best = append(best, r.characters[top])
			glyphs = append(glyphs, glyph{r.characters[top], (float64(len(l.steps)) + 0.5) * stepWidth})
		} else if top != 0 {
			glyphs[len(glyphs)-1].x += stepWidth / 2
		}
		previous = top
		l.steps = append(l.steps, step)
	}
	l.best = strings.TrimSpace(string(best))
	l.alphabet = r.alphabet
	l.glyphs = glyphs
	l.width = float64(filled)
	l.strayInk = findStrayInk(scaled, glyphs, c.fixedText())
	return l, nil
}

// joinDots blurs the dots of a dot font into strokes, and then restores the line's contrast.
func joinDots(line *image.Gray) *image.Gray {
	joined := vision.GaussianBlur(line, dotBlur)
	low, high := int(slices.Min(line.Pix)), int(slices.Max(line.Pix))
	from, to := int(slices.Min(joined.Pix)), int(slices.Max(joined.Pix))
	for i, grey := range joined.Pix {
		joined.Pix[i] = byte(low + (int(grey)-from)*(high-low)/max(to-from, 1))
	}
	return joined
}

func turnLeft(im *image.Gray) *image.Gray {
	size := im.Rect.Size()
	turned := image.NewGray(image.Rect(0, 0, size.Y, size.X))
	for i := range turned.Pix {
		turned.Pix[i] = im.Pix[i%size.Y*im.Stride+size.X-1-i/size.Y]
	}
	return turned
}
