package server

import (
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/ingest"
)

// Config sets the server's addresses and limits.
type Config struct {
	Node string // the node's name, as clients see it; required
	// GRPCAddress is the host:port for cameras, the MES and the command line. Port 0 picks a free port.
	GRPCAddress string
	// Socket is the path of an optional Unix socket that serves gRPC to cameras on the same host.
	Socket  string
	Control string // Control is the path of an optional Unix socket for admins.
	// AgentPort opens a further gRPC port on the loopback interface, for the node's own camera agent.
	AgentPort bool
	// HTTPAddress is the host:port for health probes, metrics, images and results. Port 0 picks a free port.
	HTTPAddress string
	// Hosts are the allowed HTTP Host names besides localhost and IP addresses.
	Hosts []string
	// PublicHost is the host that clients should connect to. If set, it replaces the listeners' own addresses in the
	// credential files that clients receive.
	PublicHost string
	Pprof      bool // Pprof enables Go's profiler at /debug/pprof/ on the HTTP port.
	AlwaysAuth bool // require credentials on loopback too
	Proxy      ProxyConfig

	MaxFrameBytes int // MaxFrameBytes is the size limit for one message from a camera. It must be positive.
	// MaxPixels is the maximum number of pixels in an image, and must be positive. The server tells cameras this limit,
	// and the inference engine enforces it.
	MaxPixels     int64
	MaxModelBytes int64 // maximum total size of a model version that is uploaded over HTTP
	// Credits is how many frames a camera may have in flight on a new stream. It must be positive. Deps.Credits can
	// raise the number later.
	Credits int
	// InFlightBytes limits the total size of the images in memory across all streams, and must be at least
	// MaxFrameBytes. At the limit, the server pauses reading.
	InFlightBytes int64
	MaxStreams    int // MaxStreams limits the open gRPC streams per connection. It must be positive.

	CredentialStreams int // CredentialStreams limits the concurrent calls per credential. It must be positive.
	// CredentialBytes is the quota per credential for the total size of requests in progress. Frames do not count
	// towards it. It must be positive.
	CredentialBytes int64

	// HelloTimeout is how long a camera has to send its Hello message after opening a stream. It must be positive.
	HelloTimeout time.Duration
	// PollInterval is how often the node's readiness is recomputed for health checks. It must be positive.
	PollInterval time.Duration
}

// MaxMessageBytes is the maximum message size for all services except InspectionService.
const MaxMessageBytes = 4 << 20

// Default returns the settings for a single machine. The caller must set Node.
func Default() Config {
	return Config{
		GRPCAddress:       "127.0.0.1:7070",
		HTTPAddress:       "127.0.0.1:7071",
		MaxFrameBytes:     64 << 20,
		MaxPixels:         128 << 20,
		MaxModelBytes:     512 << 20,
		Credits:           ingest.MinCredits,
		InFlightBytes:     256 << 20,
		MaxStreams:        1024,
		CredentialStreams: 1024,
		CredentialBytes:   256 << 20,
		HelloTimeout:      10 * time.Second,
		PollInterval:      time.Second,
		Proxy: ProxyConfig{
			UserHeader:     "Remote-User",
			GroupsHeader:   "Remote-Groups",
			GroupSeparator: ",",
			WatchLimit:     time.Minute,
		},
	}
}

// Validate returns an error that describes the first invalid field and how to fix it.
func (c Config) Validate() error {
	switch {
	case c.Node == "":
		return invalid("Node is empty: name the node")
	case c.MaxFrameBytes < 1<<10 || c.MaxFrameBytes > 1<<30:
		return invalid("MaxFrameBytes is %d: give 1 KiB to 1 GiB", c.MaxFrameBytes)
	case c.MaxPixels < 1:
		return invalid("MaxPixels is %d: give at least 1", c.MaxPixels)
	case c.Credits < 1 || c.Credits > 1<<16:
		return invalid("Credits is %d: give 1 to 65536", c.Credits)
	case c.InFlightBytes < int64(c.MaxFrameBytes):
		return invalid("InFlightBytes is %d, less than MaxFrameBytes %d: one frame must fit",
			c.InFlightBytes, c.MaxFrameBytes)
	case c.MaxStreams < 1:
		return invalid("MaxStreams is %d: give at least 1", c.MaxStreams)
	case c.CredentialStreams < 1 || c.CredentialBytes < 1:
		return invalid("CredentialStreams is %d and CredentialBytes %d: both must be positive",
			c.CredentialStreams, c.CredentialBytes)
	case c.HelloTimeout <= 0 || c.PollInterval <= 0:
		return invalid("HelloTimeout is %v and PollInterval %v: both must be positive", c.HelloTimeout, c.PollInterval)
	case len(c.Proxy.Networks) > 0 && (c.Proxy.Secrets == nil || !c.RequiresAuth(c.HTTPAddress)):
		return invalid("Proxy.Networks needs Proxy.Secrets, and an HTTP port that requires a credential")
	}
	return c.validateAddresses()
}

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: server: "+format, append([]any{inspection.ErrInvalid}, args...)...)
}

func (c Config) validateAddresses() error {
	for _, name := range c.Hosts {
		if name == "" || strings.ContainsAny(name, ":/* ") && net.ParseIP(name) == nil {
			return invalid(
				"Hosts: %q is not a host name: write it in listen.hosts or listen.public_host "+
					"without scheme, port or *, such as node1.plant",
				name,
			)
		}
	}
	for _, a := range [...]struct{ name, address string }{
		{"GRPCAddress", c.GRPCAddress},
		{"HTTPAddress", c.HTTPAddress},
	} {
		if _, _, err := net.SplitHostPort(a.address); err != nil {
			return invalid("%s %q is not host:port, such as 127.0.0.1:7070", a.name, a.address)
		}
	}
	return nil
}

// RequiresAuth reports whether clients of a listen address need TLS and a credential. Loopback addresses are exempt
// unless c.AlwaysAuth is set. No host name but "localhost" counts as loopback, because DNS could point other names
// anywhere.
func (c Config) RequiresAuth(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return c.AlwaysAuth || host != "localhost" && !net.ParseIP(host).IsLoopback()
}
