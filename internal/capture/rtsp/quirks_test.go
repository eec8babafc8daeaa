//go:build gocv_specific_modules

package rtsp

import (
	"bufio"
	"cmp"
	"crypto/md5"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bluenviron/gortsplib/v5/pkg/base"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/internal/capture/video/videotest"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

const (
	sessionSDP = "v=0\r\no=- 1 1 IN IP4 0.0.0.0\r\ns=-\r\nt=0 0\r\n"
	videoSDP   = "m=video 0 RTP/AVP 26\r\na=control:v\r\n"
	// The fmtp line of this audio track has the wrong payload type.
	faultyAudioSDP = "m=audio 0 RTP/AVP 100\r\na=rtpmap:100 MPEG4-GENERIC/16000\r\na=fmtp:98 config=1408\r\n"
)

// cameraQuirks is a fake RTSP camera whose fields select unusual behaviours. The camera serves one MJPEG frame at
// /live/main.
type cameraQuirks struct {
	sdp, contentBase string // In sdp and contentBase, the text HOST is replaced by the camera's address.
	noContentType    bool
	transport        string // transport is the Transport header in the response to SETUP, if it is not the usual one.
	noTransport      bool
	channel          int  // channel is the TCP channel of the video.
	hangsUp          bool // hangsUp closes the connection after PLAY, instead of sending video.
	// challenge contains the parameters for digest authentication, apart from realm and nonce. If it is empty, no login
	// is required.
	challenge string
	nonceUses int // nonceUses is how many requests a nonce is valid for. 0 means no limit.

	nonce, used int
}

var digestParameter = regexp.MustCompile(`(\w+)="?([^",]*)`)

func digestParameters(header string) map[string]string {
	parameters := map[string]string{}
	for _, match := range digestParameter.FindAllStringSubmatch(header, -1) {
		parameters[match[1]] = match[2]
	}
	return parameters
}

// loggedIn reports whether a request has valid digest credentials. It implements RFC 7616, section 3.4, independently
// of the library that the client uses.
func (h *cameraQuirks) loggedIn(r *base.Request) bool {
	requested := digestParameters(h.challenge)
	got := digestParameters(strings.Join(r.Header["Authorization"], ""))
	hash := func(words ...string) string {
		data := []byte(strings.Join(words, ":"))
		switch requested["algorithm"] {
		case "SHA-256":
			return fmt.Sprintf("%x", sha256.Sum256(data))
		case "SHA-512-256":
			return fmt.Sprintf("%x", sha512.Sum512_256(data))
		}
		return fmt.Sprintf("%x", md5.Sum(data))
	}
	words := []string{hash("viewer", "cam", "secret"), fmt.Sprint(h.nonce)}
	if requested["qop"] != "" {
		words = append(words, fmt.Sprintf("%08x", h.used+1), got["cnonce"], "auth")
	}
	want := hash(append(words, hash(string(r.Method), r.URL.String()))...)
	return got["response"] == want && got["opaque"] == requested["opaque"]
}

func (h *cameraQuirks) respond(r *base.Request, host string) base.Response {
	response := base.Response{StatusCode: base.StatusOK, Header: base.Header{"CSeq": r.Header["CSeq"]}}
	set := func(name, value string) { response.Header[name] = base.HeaderValue{value} }
	if h.challenge != "" && r.Method != base.Options {
		loggedIn := h.loggedIn(r)
		stale := loggedIn && h.nonceUses > 0 && h.used == h.nonceUses
		if !loggedIn || stale {
			h.nonce++
			h.used = 0
			response.StatusCode = base.StatusUnauthorized
			set("WWW-Authenticate",
				fmt.Sprintf(`Digest realm="cam", nonce="%d", stale=%t, %s`, h.nonce, stale, h.challenge))
			return response
		}
		h.used++
	}
	switch {
	case r.Method == base.Describe:
		response.Body = []byte(cmp.Or(h.sdp, sessionSDP+videoSDP))
		set("Content-Base", strings.Replace(cmp.Or(h.contentBase, "rtsp://HOST/live/main/"), "HOST", host, 1))
		if !h.noContentType {
			set("Content-Type", "application/sdp")
		}
	case r.Method == base.Setup && r.URL.Path != "/live/main/v":
		response.StatusCode = base.StatusNotFound
	case r.Method == base.Setup:
		set("Session", "1")
		if !h.noTransport {
			set("Transport", cmp.Or(h.transport, "RTP/AVP/TCP;unicast;interleaved=0-1"))
		}
	}
	return response
}

// serve answers one connection, and sends the clip after PLAY.
func (h *cameraQuirks) serve(conn net.Conn, c clip) {
	defer conn.Close()
	for requests := bufio.NewReader(conn); ; {
		var r base.Request
		if r.Unmarshal(requests) != nil {
			return
		}
		response := h.respond(&r, conn.LocalAddr().String())
		_, _ = conn.Write(must(response.Marshal()))
		if r.Method == base.Play && response.StatusCode == base.StatusOK {
			break
		}
	}
	var sequence uint16
	for n, tick := uint32(0), time.Tick(period); !h.hangsUp; n++ {
		for _, p := range c.frames[0] {
			p = p.Clone()
			p.SequenceNumber = sequence
			p.Timestamp = n * ticks
			sequence++
			frame := base.InterleavedFrame{Channel: h.channel, Payload: must(p.Marshal())}
			if _, err := conn.Write(must(frame.Marshal())); err != nil {
				return
			}
		}
		<-tick
	}
}

// open starts the camera and a source for it, and waits for the source's first attempt to connect.
func (h *cameraQuirks) open(t *testing.T, c clip, transport string) *Source {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			h.serve(conn, c)
		}
	})
	url := "rtsp://viewer:secret@" + listener.Addr().String() + "/live/main"
	s := must(Open(Config{URL: url, Transport: transport, Timeout: testTimeout, IgnoreTimestamps: true}, nil))
	t.Cleanup(func() {
		s.Close()
		listener.Close()
		serving.Wait()
	})
	poll.UntilTrue(t, "the first attempt", func() bool { return s.LiveStats().State != camera.Connecting })
	return s
}

func TestIntegrationVendorQuirksDoNotStopTheVideo(t *testing.T) {
	videotest.UseDecoder(t)
	c := encode(t, 1, asMJPEG)
	for name, h := range map[string]cameraQuirks{
		"plain":                 {},
		"MD5":                   {challenge: "algorithm=MD5"},
		"MD5 with qop":          {challenge: `qop="auth"`},
		"SHA-256 with qop":      {challenge: `algorithm=SHA-256, qop="auth"`},
		"SHA-512-256":           {challenge: `algorithm=SHA-512-256, qop="auth"`},
		"two qops and opaque":   {challenge: `qop="auth-int, auth", opaque="x1"`},
		"a nonce for each call": {challenge: `qop="auth"`, nonceUses: 1},
		"faulty audio":          {sdp: sessionSDP + videoSDP + faultyAudioSDP},
		"faulty audio first":    {sdp: sessionSDP + faultyAudioSDP + videoSDP},
		"faulty metadata":       {sdp: sessionSDP + videoSDP + "m=application 0 RTP/AVP\r\n"},
		"ids of some tracks": {sdp: sessionSDP + "a=group:FEC 1 2\r\n" + videoSDP +
			"m=audio 0 RTP/AVP 0\r\na=mid:2\r\n"},
		"relative control":     {sdp: sessionSDP + "a=control:main\r\n" + videoSDP},
		"no Content-Type":      {noContentType: true},
		"base without scheme":  {contentBase: "HOST/live/main/"},
		"base of another host": {contentBase: "10.0.0.20/live/main/"},
		"base without host":    {contentBase: "/live/main/"},
		"relative base":        {contentBase: "main/"},
		"no Transport":         {noTransport: true},
		"TCP without channels": {transport: "RTP/AVP/TCP;unicast"},
		"channels without TCP": {transport: "RTP/AVP;unicast;interleaved=2-3", channel: 2},
	} {
		t.Run(name, func(t *testing.T) {
			s := h.open(t, c, "tcp")
			if detail := s.LiveStats().Detail; detail != "" {
				t.Fatal(detail)
			}
			readUntil(t, s, nil)
		})
	}
}

func TestAnotherTransportIsReportedWithItsRemedy(t *testing.T) {
	const udp = "RTP/AVP;unicast;client_port=5000-5001;server_port=6970-6971"
	for name, test := range map[string]struct {
		camera    cameraQuirks
		transport string
		want      string
	}{
		"UDP for TCP": {cameraQuirks{transport: udp}, "tcp", `"` + udp + `": set transport: udp`},
		"TCP for UDP": {cameraQuirks{}, "udp", `interleaved=0-1": set transport: tcp`},
		"no header and no video": {
			cameraQuirks{noTransport: true, hangsUp: true}, "tcp", "without a Transport header: set transport: udp",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := test.camera.open(t, clip{}, test.transport)
			if detail := s.LiveStats().Detail; !strings.Contains(detail, test.want) {
				t.Errorf("the source reports %q, want %q", detail, test.want)
			}
		})
	}
}

func FuzzDescription(f *testing.F) {
	f.Add(sessionSDP+faultyAudioSDP+videoSDP, "10.0.0.20:554/live/")
	requested := must(base.ParseURL("rtsp://viewer:secret@camera/live"))
	f.Fuzz(func(t *testing.T, sdp, contentBase string) {
		response := base.Response{Header: base.Header{"Content-Base": {contentBase}}, Body: []byte(sdp)}
		repairDescription(&response, requested)
		if got := string(response.Body); got != sdp && !hasVideo(got) {
			t.Errorf("%q became %q, which has no video", sdp, got)
		}
	})
}
