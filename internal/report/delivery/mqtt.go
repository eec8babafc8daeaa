package delivery

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/eclipse/paho.golang/autopaho"
	"github.com/eclipse/paho.golang/paho"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/report/alarm/monitor"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/internal/report/partdetails"
)

const (
	topicReserved = "/+#$"
	noStatus      = "none"
	// statusRefresh is how often an unchanged node status is published again. After a reconnect, a clustered broker may
	// still publish the old connection's last will ("offline"). The refresh corrects that.
	statusRefresh = time.Minute
)

// Node describes this node to receivers.
type Node struct {
	Name, Version string
	// Readiness returns the node's current status. It is called about once a second for each MQTT broker, and may be
	// nil if there is no such broker.
	Readiness func(context.Context) Readiness
	Site      partdetails.Site
	// Interlock decides whether an IPC-CFX message may report a part as passed. It is required if a CFX broker is
	// configured.
	Interlock interlock.CheckFunc
	// AwaitsTakeover reports whether the node was restored, and may not run its Outbox yet. It may be nil.
	AwaitsTakeover func() bool
}

func (n Node) details(st partdetails.Store) partdetails.Reader {
	return partdetails.Reader{Site: n.Site, Store: st}
}

// Readiness says whether a node and its stations are ready. It is part of the node's retained MQTT status message.
type Readiness struct {
	Ready    bool      `json:"ready"`
	Stations []Station `json:"stations"`
}

// Station is the state of one station in a node's MQTT status message.
type Station struct {
	Line    string `json:"line"`
	Station string `json:"station"`
	Recipe  string `json:"recipe"`
	Lot     string `json:"lot"`
	Ready   bool   `json:"ready"`
	Reason  string `json:"reason"` // why the station is not ready
}

func openMQTT(m destination.MQTT, node Node, st Store) receiver {
	at, _ := m.Endpoint() // This cannot fail, because the destination has been validated.
	m.StatusTopic = destination.Fields{"{node}": node.Name}.Expand(m.StatusTopic, topicReserved)
	s := &mqttSink{
		MQTT:    m,
		node:    node,
		details: node.details(st),
		client:  &mqttClient{endpoint: at, down: errConnecting},
	}
	return receiver{
		Subscription: m.Subscription,
		kind:         "MQTT broker",
		address:      at.URL.String(),
		sink:         s,
		sender:       s,
	}
}

type mqttSink struct {
	destination.MQTT
	node    Node
	details partdetails.Reader
	client  *mqttClient
}

func (*mqttSink) newFeed(c *consumer) feed { return &sequenceFeed{consumer: c} }

func (s *mqttSink) sendPart(ctx context.Context, run trace.Run, l chainLink) error {
	part, err := partJSON(ctx, s.details, run)
	if err != nil {
		return err
	}
	chain, err := json.Marshal(l)
	if err != nil {
		return err
	}
	body := slices.Concat(chain[:len(chain)-1], []byte(","), part[1:]) // merge the two JSON objects
	return s.client.publish(ctx, destination.PartFields(run).Expand(s.Topic, topicReserved), body, false)
}

func (s *mqttSink) sendAlarm(ctx context.Context, a alarm.Alarm) error {
	body, err := monitor.JSON(a)
	if err != nil {
		return fmt.Errorf("write alarm %s: %w", a.ID, err)
	}
	return s.client.publish(ctx, destination.AlarmFields(a).Expand(s.AlarmTopic, topicReserved), body, false)
}

func (s *mqttSink) status(online bool, r Readiness) []byte {
	r.Stations = append([]Station{}, r.Stations...) // Encode an empty list as [] rather than null.
	body, _ := json.Marshal(struct {                // Marshalling strings and booleans cannot fail.
		Node    string `json:"node"`
		Online  bool   `json:"online"`
		Version string `json:"version"`
		Readiness
	}{s.node.Name, online, s.node.Version, r})
	return body
}

// run maintains the connection to the broker. It publishes the node's status after each change and each reconnect.
func (s *mqttSink) run(ctx context.Context, report func(error)) {
	cfg := autopaho.ClientConfig{ConnectUsername: s.User, ConnectPassword: []byte(s.Password)}
	// Use a fixed client ID, so that the broker drops the old connection as soon as a restarted node connects.
	// Otherwise the old connection would time out later, and its last will would mark the node as offline.
	cfg.ClientID = "assay-" + fileStem(s.node.Name) + "." + fileStem(s.Name)
	cfg.ReconnectBackoff = func(attempt int) time.Duration {
		return s.Backoff(min(attempt, maxBackoffSteps)+1) / 4
	}
	if s.StatusTopic != noStatus {
		cfg.WillMessage = &paho.WillMessage{
			Topic:   s.StatusTopic,
			Payload: s.status(false, Readiness{}),
			QoS:     1,
			Retain:  true,
		}
		cfg.WillProperties = &paho.WillProperties{WillDelayInterval: new(uint32(0))}
	}
	wait, err := s.client.start(ctx, cfg)
	if err != nil {
		report(err)
		return
	}
	defer wait()
	var sent []byte
	var sentOn *mqttConn
	var sentAt time.Time
	for ; ctx.Err() == nil; syncutil.Sleep(ctx, s.RetryPause()) {
		conn, err := s.client.current()
		if err != nil || s.StatusTopic == noStatus {
			if !errors.Is(err, errConnecting) {
				report(err)
			}
			continue
		}
		status := s.status(true, s.node.Readiness(ctx))
		if conn == sentOn && bytes.Equal(status, sent) && time.Since(sentAt) < statusRefresh {
			continue
		}
		sent = status
		sentOn = conn
		sentAt = time.Now()
		if err = s.client.publish(ctx, s.StatusTopic, status, true); err != nil {
			sent = nil
			err = fmt.Errorf("the node's status is not published to %s: %w", s.StatusTopic, err)
		}
		report(err)
	}
}
