package rtsp

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/bluenviron/gortsplib/v5/pkg/base"
	"github.com/bluenviron/gortsplib/v5/pkg/description"
	"github.com/bluenviron/gortsplib/v5/pkg/sdpunmarshaler"
)

// repairDescription fixes a camera's response to the RTSP DESCRIBE request before gortsplib parses it. gortsplib would
// reject the whole response for errors that do not affect the video.
func repairDescription(response *base.Response, requested *base.URL) {
	// We request only SDP, so ignore the content type that the camera states.
	response.Header["Content-Type"] = base.HeaderValue{"application/sdp"}
	if stated := response.Header["Content-Base"]; len(stated) > 0 {
		response.Header["Content-Base"] = base.HeaderValue{absoluteURL(stated[0], requested)}
	}
	response.Body = []byte(keepOneVideoTrack(string(response.Body)))
}

// absoluteURL makes a URL from the camera's response absolute. It adds a missing scheme, or resolves a relative URL
// against the request URL (RFC 3986).
func absoluteURL(stated string, requested *base.URL) string {
	if _, err := base.ParseURL(stated); err == nil {
		return stated
	}
	authority, _, _ := strings.Cut(stated, "/")
	if u, err := base.ParseURL(requested.Scheme + "://" + authority); err == nil {
		_, notIP := netip.ParseAddr(u.Hostname())
		if notIP == nil || u.Port() != "" || strings.EqualFold(u.Hostname(), requested.Hostname()) {
			return requested.Scheme + "://" + stated
		}
	}
	origin := (*url.URL)(requested.CloneWithoutCredentials())
	resolved, err := origin.Parse(stated)
	if err != nil {
		return origin.String()
	}
	return resolved.String()
}

// keepOneVideoTrack strips an SDP description (RFC 8866) down to its first supported video track. If there is none, it
// returns sdp unchanged, so that the caller's error message can list all the tracks on offer.
func keepOneVideoTrack(sdp string) string {
	const mediaStart = "\nm="
	sections := strings.Split(sdp, mediaStart)
	session := slices.DeleteFunc(strings.Split(sections[0], "\n"), func(line string) bool {
		control, isControl := strings.CutPrefix(line, "a=control:")
		// Only one track is kept, so drop the "a=group" lines, which refer to the others. Also drop a relative
		// "a=control" URL, because the Content-Base header already gives the session's URL.
		return strings.HasPrefix(line, "a=group:") || isControl && !strings.Contains(control, "://")
	})
	for _, media := range sections[1:] {
		reduced := strings.Join(session, "\n") + mediaStart + strings.TrimRight(media, "\r\n") + "\r\n"
		if hasVideo(reduced) {
			return reduced
		}
	}
	return sdp
}

func hasVideo(sdp string) bool {
	parsed, err := sdpunmarshaler.Unmarshal([]byte(sdp))
	if err != nil {
		return false
	}
	var offer description.Session
	if offer.Unmarshal2(parsed) != nil {
		return false
	}
	_, _, err = chooseTrack(&offer)
	return err == nil
}
