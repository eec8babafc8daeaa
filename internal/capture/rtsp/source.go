// Package rtsp implements the live source for IP cameras. MJPEG frames are delivered as JPEG files. H.264 and H.265 are
// decoded by the assay-video program and delivered as raw BGR8 pixels. A frame with a missing packet is reported as
// lost, and so is any frame that depends on it.
//
// The work is divided among four types:
//   - assembler groups RTP packets into frames and detects packet loss.
//   - clock maps RTP timestamps to local time.
//   - frameIntervalEstimator counts frames that were lost entirely.
//   - payloadDecoder produces the images.
//
// The package must not depend on models, stores, nodes or how a frame is judged.
package rtsp

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/bluenviron/gortsplib/v5"
	"github.com/bluenviron/gortsplib/v5/pkg/base"
	"github.com/bluenviron/gortsplib/v5/pkg/description"
	"github.com/bluenviron/gortsplib/v5/pkg/format"
	"github.com/bluenviron/gortsplib/v5/pkg/liberrors"
	"github.com/pion/rtp"
	"golang.org/x/sync/errgroup"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/files"
)

// Source is the live source of an IP camera.
type Source struct {
	*camera.Reconnecting
	config  Config
	queue   *camera.Queue
	refused int // the number of consecutive failed logins
	// unconfirmedTransport is set if the camera has not confirmed the transport that this session requested. It
	// explains a session that fails before any video has arrived.
	unconfirmedTransport error
}

// Open starts receiving. It succeeds even if the camera is absent or unusable; the source then keeps retrying, and
// LiveStats reports the reason. log may be nil.
func Open(config Config, log *slog.Logger) (*Source, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	if _, _, err := config.target(); err != nil {
		return nil, err
	}
	config.Timeout = cmp.Or(config.Timeout, 3*time.Second)
	config.MaxBytes = cmp.Or(config.MaxBytes, files.DefaultMaxBytes)
	config.Name = cmp.Or(config.Name, config.Address())
	s := &Source{config: config, queue: camera.NewQueue(config.Name, 16, log)}
	s.Reconnecting = camera.NewReconnecting(s.queue, s.session)
	return s, nil
}

// session connects once and receives until something fails.
func (s *Source) session(ctx context.Context) error {
	target, tlsConfig, err := s.config.target() // reread for each session, in case the password has changed
	if err != nil {
		return err
	}
	s.unconfirmedTransport = nil
	login := &digestLogin{user: target.User}
	client := s.newClient(target, tlsConfig, login)
	if err := client.Start(); err != nil {
		return err
	}
	defer client.Close()
	stop := context.AfterFunc(ctx, client.Close)
	defer stop()
	offer, response, err := client.Describe(target)
	if err != nil {
		return s.explain(err)
	}
	r := newReceiver(s.config, s.queue)
	media, codec, err := chooseTrack(offer)
	if err == nil {
		r.payload, err = newPayload(ctx, r, codec, response.Body)
	}
	if err != nil {
		return camera.RetryLater{Err: err, After: 3 * time.Second}
	}
	defer r.payload.close()
	defer client.Close() // close the client first, so that no packet reaches a closed decoder
	setup := func() (*base.Response, error) {
		return client.Setup(offer.BaseURL, media, 0, 0)
	}
	if err := login.retryIfStale(setup); err != nil {
		return cmp.Or(s.unconfirmedTransport, s.explain(err))
	}
	client.OnPacketRTP(media, codec, func(p *rtp.Packet) {
		r.handlePacket(p, time.Now())
	})
	play := func() (*base.Response, error) { return client.Play(nil) }
	if err := login.retryIfStale(play); err != nil {
		return s.explain(err)
	}
	s.refused = 0
	group, running := errgroup.WithContext(ctx)
	// This callback always runs, because group.Wait cancels the `running` context.
	context.AfterFunc(running, client.Close)
	group.Go(func() error { return s.explain(client.Wait()) })
	group.Go(func() error {
		return inspection.CatchPanic(func() error { return r.watch(running) })
	})
	err = group.Wait()
	if s.unconfirmedTransport != nil && !r.hasReceived() {
		return s.unconfirmedTransport
	}
	return err
}

func (s *Source) newClient(target *base.URL, tlsConfig *tls.Config, login *digestLogin) *gortsplib.Client {
	protocol := gortsplib.ProtocolTCP
	if s.config.Transport == "udp" {
		protocol = gortsplib.ProtocolUDP
	}
	// request is the latest RTSP request. It needs no lock, because OnRequest and OnResponse run in the same goroutine.
	var request *base.Request
	return &gortsplib.Client{
		Scheme:                target.Scheme,
		Host:                  target.Host,
		Protocol:              &protocol,
		TLSConfig:             tlsConfig,
		UserAgent:             "assay",
		ReadTimeout:           s.config.responseTimeout(),
		InitialUDPReadTimeout: s.config.responseTimeout(),
		DialContext:           (&net.Dialer{Timeout: s.config.Timeout}).DialContext,
		ListenPacket:          listenUDP,
		// Silence the default handlers, which only log. The assembler detects both events from the sequence numbers.
		OnPacketsLost: func(uint64) {},
		OnDecodeError: func(error) {},
		OnRequest: func(r *base.Request) {
			request = r
			login.authorize(r)
		},
		OnResponse: func(r *base.Response) {
			login.observe(r)
			if request == nil || r.StatusCode != base.StatusOK {
				return
			}
			if r.Header == nil {
				r.Header = base.Header{}
			}
			if request.Method == base.Describe {
				repairDescription(r, request.URL)
			}
			if request.Method == base.Setup {
				s.unconfirmedTransport = repairTransport(request, r)
			}
		},
	}
}

// listenUDP opens a UDP socket and requests a receive buffer large enough for a key frame. gortsplib's own option is
// not used, because it fails if the system grants a smaller buffer.
func listenUDP(network, address string) (net.PacketConn, error) {
	conn, err := net.ListenPacket(network, address)
	if udp, ok := conn.(*net.UDPConn); ok {
		_ = udp.SetReadBuffer(4 << 20)
	}
	return conn, err
}

// chooseTrack returns the first video track that can be read.
func chooseTrack(offer *description.Session) (*description.Media, format.Format, error) {
	var others []string
	for _, media := range offer.Medias {
		for _, codec := range media.Formats {
			switch codec.(type) {
			case *format.MJPEG, *format.H264, *format.H265:
				return media, codec, nil
			}
			others = append(others, codec.RTPMap())
		}
	}
	return nil, nil, fmt.Errorf("the stream offers only %q: set the camera to MJPEG, H.264 or H.265", others)
}

// explain turns a connection error into a message that suggests a fix. The original error is not wrapped, because it
// may contain credentials.
func (s *Source) explain(err error) error {
	status, answered := errors.AsType[liberrors.ErrClientBadStatusCode](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case status.Code == base.StatusUnauthorized || status.Code == base.StatusForbidden:
		s.refused++
		return camera.RetryLater{
			Err: errors.New("the camera refused the login: check user and password_file"),
			// Back off steeply, because cameras lock an account after a few failed logins.
			After: time.Second << (2 * min(s.refused, 4)),
		}
	case answered:
		return fmt.Errorf("the camera answered %d %s: check the URL's path, the transport, and the camera's limit "+
			"of clients", status.Code, base.StatusMessages[status.Code])
	case untrusted:
		return fmt.Errorf("%s: set ca_file to the camera's CA, and use a host name of its certificate", redact(err))
	}
	return fmt.Errorf("no connection (%s): check the camera's power, cable and address", redact(err))
}
