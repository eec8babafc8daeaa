//go:build acceptance

package process_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/sim/mosquitto"
)

type mqttPart struct {
	ID, Verdict, Cursor, Previous string
	Revision                      uint64 `json:",string"`
}

// partsAfter reads all changes after a cursor, as a subscriber does to close a gap.
func (s *site) partsAfter(cursor string) (all []mqttPart) {
	for {
		var page struct {
			Parts  []mqttPart
			Cursor string
		}
		if code, body := s.get(
			"/v1/parts/changes?page_size=1000&cursor=" + cursor,
		); code != http.StatusOK ||
			json.Unmarshal([]byte(body), &page) != nil {
			s.t.Fatalf("got %d %s", code, body)
		}
		if all, cursor = append(all, page.Parts...), page.Cursor; len(page.Parts) < 1000 {
			return all
		}
	}
}

// siteWithBroker returns a site that publishes to a new mosquitto, and the messages of a topic so far.
func siteWithBroker[M any](t *testing.T, topic string) (*site, *mosquitto.Broker, func() []M) {
	broker, err := mosquitto.Start(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(broker.Kill)
	var mu sync.Mutex
	var got []M
	stop, err := mosquitto.Subscribe(t.Context(), broker.URL(), topic, func(_ string, payload []byte) {
		var m M
		if err := json.Unmarshal(payload, &m); err != nil {
			t.Error(err)
		}
		time.Sleep(10 * time.Millisecond) // slower than the node, so that the broker holds messages when it ends
		mu.Lock()
		defer mu.Unlock()
		got = append(got, m)
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	s := newSite(t, "", generous)
	s.set = append(s.set, fmt.Sprintf("delivery.mqtt=[{name: plant, url: %q}]", broker.URL()))
	return s, broker, func() []M {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(got)
	}
}

// restartUnderParts ends the broker ten times under 2000 parts, every third of which changes its verdict.
func restartUnderParts(t *testing.T, end func(*mosquitto.Broker)) (*site, []mqttPart) {
	s, broker, got := siteWithBroker[mqttPart](t, "assay/+/+/part")
	broker.Stop() // saves the subscriber's session
	s.start()
	s.until("the node answers", func() bool {
		code, _ := s.get("/v1/parts")
		return code == http.StatusOK
	})
	restart := func() {
		if err := broker.Restart(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	restart()
	made := 0
	for range 10 {
		newest := uint64(0)
		for _, p := range s.partsAfter("0") {
			newest = p.Revision
		}
		s.makeParts(made, 190)
		s.until(
			"the batch begins to arrive",
			func() bool { return slices.ContainsFunc(got(), func(m mqttPart) bool { return m.Revision > newest }) },
		)
		end(broker)
		s.makeParts(made+190, 10)
		made += 200
		restart()
	}
	all := s.partsAfter("0")
	if len(all) != 2000 {
		t.Fatalf("the node has %d parts, want 2000", len(all))
	}
	s.until("the last part has arrived", func() bool {
		m := got()
		return m[len(m)-1].Revision == all[1999].Revision
	})
	return s, got()
}

// lacking counts the parts whose last version is not among got.
func (s *site) lacking(got []mqttPart) (n int) {
	have := map[mqttPart]bool{}
	for _, m := range got {
		m.Cursor = ""
		m.Previous = ""
		have[m] = true
	}
	for _, p := range s.partsAfter("0") {
		if !have[p] {
			n++
		}
	}
	return n
}

func TestBrokersMosquittoIsTerminated(t *testing.T) {
	t.Parallel()
	s, got := restartUnderParts(t, (*mosquitto.Broker).Stop)
	seen := map[string]bool{}
	var last mqttPart
	for _, m := range got {
		if seen[m.Cursor] {
			continue // QoS 1 repeats what was in flight
		}
		if m.Revision <= last.Revision || m.Previous != "" && !seen[m.Previous] {
			t.Fatalf("got %+v after %+v", m, last)
		}
		seen[m.Cursor] = true
		last = m
	}
	if n := s.lacking(got); n > 0 {
		t.Fatalf("the subscriber lacks the last version of %d parts", n)
	}
	_, metrics := s.get("/metrics")
	t.Log(regexp.MustCompile(`assay_delivery_parts_total\{.*`).FindString(metrics))
	t.Logf(
		"10 x SIGTERM: all 2000 parts in their last version, in order; %d messages, %d of them repeats",
		len(got),
		len(got)-len(seen),
	)
}

func TestBrokersMosquittoIsKilled(t *testing.T) {
	t.Parallel()
	s, got := restartUnderParts(t, (*mosquitto.Broker).Kill)
	lost := s.lacking(got)
	gaps := 0
	last := ""
	for _, m := range got {
		if m.Previous != last {
			gaps++
			// Only up to this message, so that one request cannot hide a later gap that went unnoticed.
			got = append(
				got,
				slices.DeleteFunc(
					s.partsAfter(cmp.Or(last, "0")),
					func(p mqttPart) bool { return p.Revision > m.Revision },
				)...)
		}
		last = m.Cursor
	}
	t.Logf(
		"10 x SIGKILL: the broker lost %d of 2000 parts; %d gaps found; %d lacking after GET /v1/parts/changes?cursor=",
		lost,
		gaps,
		s.lacking(got),
	)
	if lost == 0 || s.lacking(got) > 0 {
		t.Error("want parts lost, and none lacking")
	}
}

func TestBrokersStatusOfAKilledNode(t *testing.T) {
	s, _, got := siteWithBroker[json.RawMessage](t, "assay/nodes/+")
	shows := func(text string) {
		s.until("the status has "+text, func() bool {
			m := got()
			return len(m) > 0 && bytes.Contains(m[len(m)-1], []byte(text))
		})
	}
	node := s.start()
	shows(`"ready":true,"stations":[]`)
	order := strings.NewReader(fmt.Sprintf(`{"lot": "LOT-7", "recipe": %q, "by": "mes"}`, recipeName))
	req, _ := http.NewRequestWithContext(
		t.Context(),
		http.MethodPut,
		"http://"+s.http+"/v1/job?line=line-1&station=aoi",
		order,
	)
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatal(resp, err)
	}
	resp.Body.Close()
	shows(fmt.Sprintf(`"recipe":%q,"lot":"LOT-7","ready":false`, recipeName))
	camera := s.connect()
	shows(`"lot":"LOT-7","ready":true`)
	s.closeStream(camera)
	node.kill()
	shows(`"online":false`)
	t.Logf("%s", got())
}
