package agent

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
)

// DefaultListen is the default address of the agent's HTTP server.
const DefaultListen = "127.0.0.1:7075"

// Config is the parsed configuration file of a camera agent. Its keys are listed in docs/reference/cameras-file.md. All
// paths are absolute after parsing.
type Config struct {
	Shared `yaml:",inline"`
	// The loopback address at which the agent serves its status and `/metrics`, and accepts software triggers. Default:
	// `127.0.0.1:7075`.
	Listen string `yaml:"listen"`
	// An additional address that serves only `/metrics`, without TLS or login.
	MetricsListen string `yaml:"metrics_listen"`

	File    string   `yaml:"-"`
	Cameras []Camera `yaml:"-"` // in file order, including invalid entries
	text    []byte   // the file's contents, or nil if the file does not exist
}

// Shared contains the top-level settings of the configuration file that each camera may override.
type Shared struct {
	// The nodes' gRPC addresses, in the order in which they are tried. Values: host:port. Default: the addresses in the
	// credential, or else `--addr`.
	Nodes []string `yaml:"nodes"`
	// A credential file written by `assay keys create`. It contains the key and the TLS certificate to trust. Default:
	// the credential given with `--as`.
	Credential string `yaml:"credential"`
	// The production line that the camera belongs to. Required at the top or for each camera.
	Line string `yaml:"line"`
	// The station that the camera belongs to. Required at the top or for each camera.
	Station string `yaml:"station"`
}

// Camera is one camera's entry in the configuration file, including the values inherited from the top of the file. A
// reload restarts the camera if reflect.DeepEqual finds any change in this struct.
type Camera struct {
	Shared  `yaml:",inline"`
	Sources `yaml:",inline"`
	// The recipe that inspects the camera's frames. If this key is set, a job order for a different recipe is refused.
	// Leave it out if a manufacturing execution system (MES) selects the product. Default: the recipe of the station's
	// job order.
	Recipe string `yaml:"recipe"`
	// The side of the part that the camera shows.
	View string `yaml:"view"`
	// The key of the recipe's template image with which frames are compared. Default: the view.
	Reference string `yaml:"reference"`
	// The time allowed for a frame's verdict, such as `150ms`. Default: the recipe's budget.
	Budget time.Duration `yaml:"budget"`
	// Marks the frames as simulated, so that they are recorded separately from production. Default: true only for a
	// video file.
	Simulated *bool `yaml:"simulated"`
	// What to do when the waiting frames exceed `keep_frames` or `keep_bytes`. A live camera never blocks. Values:
	// `block`, `drop-oldest`, `drop-newest`. Default: file sources block, and live cameras drop the oldest frame.
	Policy string `yaml:"policy"`
	// The maximum number of frames that wait in memory for a node. Default: 256.
	KeepFrames int `yaml:"keep_frames"`
	// The maximum total size of the frames that wait in memory for a node. Values: bytes. Default: 512 MiB.
	KeepBytes int64 `yaml:"keep_bytes"`

	Name string `yaml:"-"`
	// Err says why the entry cannot be used, with file and line.
	Err        error `yaml:"-"`
	credential *proto.Credential
	// wanted returns the camera settings that the recipe asks for. It must be set only on temporary copies of a Camera,
	// because a reload detects changes with reflect.DeepEqual, and non-nil functions never compare equal.
	wanted func() inspection.CameraSettings
	// preview gets the frames of a triggered USB or IP camera that are not sent. Like `wanted`, it must be set only on
	// temporary copies.
	preview func(inspection.Frame)
}

// Client contains the connection settings to use when the configuration file does not specify any.
type Client struct {
	Name        string // program and version, for the node's log
	Nodes       []string
	DialOptions []grpc.DialOption
	// ConfineFolders limits the image folders that console users may add as cameras. If it is true, such a folder must
	// be inside the directory of the configuration file.
	ConfineFolders bool
}

// Load reads a configuration file and the credentials that it refers to. An invalid camera entry does not make Load
// fail; the error is stored in Camera.Err instead.
func Load(file string) (*Config, error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: write one with 'assay cameras init', or name it with --config", err)
	} else if err != nil {
		return nil, err
	}
	return Parse(file, text)
}

// LoadOrEmpty is like Load, but returns an empty configuration if the file does not exist. The file is created when a
// camera is added in the console.
func LoadOrEmpty(file string) (*Config, error) {
	if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
		return Load(file)
	}
	file, err := filepath.Abs(file)
	return &Config{File: file, Listen: DefaultListen}, err
}

// Parse is like Load, but takes the file's contents as text. Relative paths are resolved against the file's folder.
func Parse(file string, text []byte) (*Config, error) {
	file, err := filepath.Abs(file)
	if err != nil {
		return nil, err
	}
	doc := document(filepath.Base(file))
	if text, err = inspection.DecodeText(text); err != nil {
		return nil, fmt.Errorf("%s: %w", doc, err)
	}
	root, err := doc.parse(inspection.PlainText(text))
	if err != nil {
		return nil, err
	}
	top := struct {
		Config  `yaml:",inline"`
		Entries yaml.Node `yaml:"cameras"`
	}{Config: Config{
		File:   file,
		Listen: DefaultListen,
		text:   text,
	}}
	if err := doc.decode(root, &top); err != nil {
		return nil, err
	}
	cfg := &top.Config
	if err := CheckListen(cfg.Listen); err != nil {
		return nil, doc.withLine(root, err)
	}
	if err := checkNodes(cfg.Nodes); err != nil {
		return nil, doc.withLine(root, err)
	}
	if top.Entries.Kind != yaml.MappingNode {
		return nil, doc.withLine(root,
			errors.New("cameras has no entries: write one NAME: {...} below it for each camera"))
	}
	if err := cfg.addCameras(doc, top.Entries.Content); err != nil {
		return nil, err
	}
	return cfg, nil
}

// addCameras decodes the YAML mapping of cameras, whose nodes alternate between a camera's name and its entry.
func (cfg *Config) addCameras(doc document, nodes []*yaml.Node) error {
	var claims []claim
	for pair := range slices.Chunk(nodes, 2) {
		c := Camera{Name: pair[0].Value}
		if _, duplicate := cfg.Camera(c.Name); duplicate {
			return doc.withLine(pair[0], fmt.Errorf("camera %s occurs twice: give each camera its own name", c.Name))
		}
		if c.Err = doc.decode(pair[1], &c); c.Err == nil {
			c.Err = doc.withLine(&yaml.Node{Line: pair[0].Line, Content: pair[1:]}, c.complete(cfg))
		}
		cfg.Cameras = append(cfg.Cameras, c)
		claims = append(claims, c.claim())
	}
	// If two cameras share a source, mark both as invalid. We cannot tell which entry is wrong, and using the wrong
	// entry would inspect parts with the wrong recipe.
	for i, mine := range claims {
		for j, other := range claims {
			if i != j && mine.overlaps(other) {
				cfg.Cameras[i].Err = doc.withLine(nodes[2*i], fmt.Errorf(
					"%s is also the source of camera %s: give each camera its own", mine.name, cfg.Cameras[j].Name))
			}
		}
	}
	return nil
}

// Camera returns the camera of that name.
func (cfg *Config) Camera(name string) (Camera, bool) {
	hasName := func(c Camera) bool { return c.Name == name }
	if i := slices.IndexFunc(cfg.Cameras, hasName); i >= 0 {
		return cfg.Cameras[i], true
	}
	return Camera{}, false
}

// Err joins the errors of all cameras.
func (cfg *Config) Err() error {
	var errs []error
	for _, c := range cfg.Cameras {
		if c.Err != nil {
			errs = append(errs, fmt.Errorf("camera %s: %w", c.Name, c.Err))
		}
	}
	return errors.Join(errs...)
}

func (cfg *Config) resolvePath(name string) string {
	switch {
	case name == "":
		return ""
	case filepath.IsAbs(name):
		return filepath.Clean(name)
	}
	return filepath.Join(filepath.Dir(cfg.File), name)
}

var safeName = regexp.MustCompile(`^[\pL\pN][\pL\pN._-]{0,63}$`)

// CheckName returns an error unless name is safe to use as a folder name and in a URL. The argument `what` is a label
// for the error message, such as "camera name".
func CheckName(what, name string) error {
	if !safeName.MatchString(name) {
		return fmt.Errorf("%s %q: use up to 64 letters, digits, '.', '_' and '-', and start with a letter or digit",
			what, name)
	}
	return nil
}

// CheckListen returns an error unless listen is a loopback address with a port.
func CheckListen(listen string) error {
	if addr, err := netip.ParseAddrPort(listen); err != nil || !addr.Addr().IsLoopback() {
		return fmt.Errorf("listen %q is not a loopback address, and the agent's port has no login: use %s",
			listen, DefaultListen)
	}
	return nil
}

func checkNodes(nodes []string) error {
	for _, addr := range nodes {
		_, port, err := net.SplitHostPort(addr)
		if !strings.HasPrefix(addr, "unix:") && (err != nil || port == "" || port[0] == '/') {
			return fmt.Errorf("nodes has %q: write host:port, such as 10.0.0.5:7070", addr)
		}
	}
	return nil
}

// complete fills in the settings that the camera inherits from the top of the file, and then validates the camera's
// entry.
func (c *Camera) complete(cfg *Config) error {
	c.Line = cmp.Or(c.Line, cfg.Line)
	c.Station = cmp.Or(c.Station, cfg.Station)
	if len(c.Nodes) == 0 {
		c.Nodes = cfg.Nodes
	}
	errs := []error{
		CheckName("camera name", c.Name), checkNodes(c.Nodes), c.labels().Validate(), c.prepare(cfg),
		inspection.ValidName("line", c.Line), inspection.ValidName("station", c.Station),
	}
	if c.Line == "" || c.Station == "" {
		errs = append(errs,
			errors.New("the camera needs a line and a station: name them here or at the top of the file"))
	}
	if c.Budget < 0 || c.KeepFrames < 0 || c.KeepBytes < 0 {
		errs = append(errs, errors.New("budget, keep_frames and keep_bytes may not be negative"))
	}
	_, err := c.policy()
	return errors.Join(append(errs, err, c.readCredential(cfg))...)
}

func (c *Camera) readCredential(cfg *Config) (err error) {
	if c.Credential = cfg.resolvePath(cmp.Or(c.Credential, cfg.Credential)); c.Credential == "" {
		return nil
	}
	if c.credential, err = proto.ReadCredential(c.Credential); err == nil {
		_, err = c.credential.DialOptions()
	}
	return err
}

func (c Camera) policy() (camera.Policy, error) {
	return camera.ParsePolicy(cmp.Or(c.Policy, camera.Block.String()))
}

func (c Camera) labels() camera.Labels {
	return camera.Labels{
		View:      c.View,
		Reference: c.Reference,
		Recipe:    c.Recipe,
		Budget:    c.Budget,
	}
}

// traits returns the traits of the camera's source, or the zero value if the entry is invalid.
func (c Camera) traits() traits {
	if c.Err != nil {
		return traits{}
	}
	_, k := c.kind()
	return k.traits()
}

func (c Camera) claim() claim { return c.traits().claim }

func (c Camera) simulated() bool {
	if c.Simulated != nil {
		return *c.Simulated
	}
	return c.traits().replay
}

func (c Camera) streamConfig(client Client) (s camera.StreamConfig, err error) {
	s = camera.DefaultStream()
	s.Addrs = client.Nodes
	s.DialOptions = client.DialOptions
	s.Client = cmp.Or(client.Name, s.Client)
	if c.credential != nil {
		s.Addrs = c.credential.Addresses
		if s.DialOptions, err = c.credential.DialOptions(); err != nil {
			return s, err
		}
	}
	if len(c.Nodes) > 0 {
		s.Addrs = c.Nodes
	}
	s.Line = c.Line
	s.Station = c.Station
	s.Camera = c.Name
	s.Recipe = c.Recipe
	s.SettingsView = c.View
	s.MaxFrames = cmp.Or(c.KeepFrames, s.MaxFrames)
	s.MaxBytes = cmp.Or(c.KeepBytes, s.MaxBytes)
	s.Policy, err = c.policy()
	return s, err
}

// claim is a device or folder that only one camera may read. The zero value claims nothing.
type claim struct {
	name string
	tree bool // the claim includes sub-folders
}

func (a claim) overlaps(b claim) bool { return a.covers(b) || b.covers(a) }

func (a claim) covers(b claim) bool {
	return a.name != "" && (a.name == b.name || a.tree && strings.HasPrefix(b.name, a.name+string(filepath.Separator)))
}
