package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/Azure/go-amqp"

	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/cli/deliveries"
	"github.com/assay-vision/assay/internal/cli/demo"
	"github.com/assay-vision/assay/internal/sim/mosquitto"
	"github.com/assay-vision/assay/internal/sim/rabbitmq"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// addWebhook configures a webhook, and returns a function that starts its receiver.
func (l *mesLine) addWebhook() (start func(context.Context) error, err error) {
	secret := []byte(rand.Text())
	file := filepath.Join(l.dir, "mes.secret")
	// Choose the port now, because the node needs the webhook's URL before the receiver starts.
	at, err := childnode.FreeAddrs(1)
	err = errors.Join(err, os.MkdirAll(l.dir, 0o750),
		os.WriteFile(file, base64.StdEncoding.AppendEncode(nil, secret), 0o600))
	if err != nil {
		return nil, err
	}
	l.addSetting("delivery.webhooks=[{name: mes, url: %q, secret_file: %q, alarms: true}]", "http://"+at[0]+"/", file)
	in := l.newInbox("webhook")
	return func(ctx context.Context) error {
		lis, err := new(net.ListenConfig).Listen(ctx, "tcp", at[0])
		if err != nil {
			return fmt.Errorf("start the receiver: %w", err)
		}
		ctx, stop := context.WithCancelCause(ctx)
		in.poll = func(context.Context) error { return context.Cause(ctx) }
		var receiver sync.WaitGroup
		receiver.Go(func() {
			stop(deliveries.Receive(ctx, lis, [][]byte{secret}, func(_ string, p *assayv1.Part) error {
				in.addPart(p.GetStation(), p.GetSerial(), partVersion{int(p.GetRun()), p.GetRevision()},
					p.GetVerdict() == assayv1.Verdict_VERDICT_PASS)
				if len(p.GetRepairs()) > 0 {
					in.addRepair(p.GetSerial())
				}
				return nil
			}, func(a *assayv1.Alarm) error {
				in.addAlarm(a.GetId(), proto.EnumName(a.GetState()))
				return nil
			}))
		})
		l.onClose(func() {
			stop(nil)
			receiver.Wait()
		})
		return nil
	}, nil
}

func (l *mesLine) addMQTT(ctx context.Context) error {
	broker, err := mosquitto.Start(ctx, filepath.Join(l.dir, "mosquitto"))
	if errors.Is(err, mosquitto.ErrNotInstalled) {
		fmt.Fprintln(l.Out, "MQTT is left out, because", err)
		return nil
	} else if err != nil {
		return err
	}
	l.onClose(broker.Stop)
	l.addSetting("delivery.mqtt=[{name: broker, url: %q, alarms: true}]", broker.URL())
	in := l.newInbox("MQTT (mosquitto)")
	stop, err := mosquitto.Subscribe(ctx, broker.URL(), "assay/demo/+/+", func(topic string, payload []byte) {
		var m struct {
			ID       string `json:"ID"`
			State    string `json:"State"`
			Station  string `json:"Station"`
			Serial   string `json:"Serial"`
			Verdict  string `json:"Verdict"`
			Run      int    `json:"Run"`
			Revision uint64 `json:"Revision,string"`
			Repairs  []any  `json:"Repairs"`
		}
		// Ignore the error. Invalid JSON leaves m empty, so checkInboxes reports a mismatch later.
		_ = json.Unmarshal(payload, &m)
		if strings.HasSuffix(topic, "/alarm") {
			in.addAlarm(m.ID, strings.ToLower(strings.TrimPrefix(m.State, "ALARM_STATE_")))
		} else {
			in.addPart(m.Station, m.Serial, partVersion{m.Run, m.Revision}, m.Verdict == "VERDICT_PASS")
		}
		if len(m.Repairs) > 0 {
			in.addRepair(m.Serial)
		}
	})
	if err == nil {
		l.onClose(stop)
	}
	return err
}

const cfxDefinitions = `{"vhosts": [{"name": "/"}], "queues": [{"name": "cfx", "vhost": "/", "durable": true}],
"users": [{"name": "assay", "password": %q, "tags": []}],
"permissions": [{"user": "assay", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}]}`

func (l *mesLine) addCFX(ctx context.Context) error {
	password := rand.Text()
	file := filepath.Join(l.dir, "cfx.password")
	// Choose the port in advance, because RabbitMQ reads its address from a file and does not report which port it
	// opened.
	at, err := childnode.FreeAddrs(1)
	if err := errors.Join(err, os.WriteFile(file, []byte(password), 0o600)); err != nil {
		return err
	}
	broker, err := rabbitmq.Start(filepath.Join(l.dir, "rabbitmq"), fmt.Sprintf(cfxDefinitions, password),
		"listeners.tcp.1 = "+at[0])
	if errors.Is(err, rabbitmq.ErrNotInstalled) {
		fmt.Fprintln(l.Out, "IPC-CFX is left out, because", err)
		return nil
	} else if err != nil {
		return err
	}
	l.onClose(broker.Stop)
	demo.ReportWaiting("waiting for RabbitMQ")
	ctx, cancel := context.WithTimeout(ctx, demo.FrameTimeout)
	defer cancel()
	conn, err := broker.Dial(ctx, "amqp://"+at[0], &amqp.ConnOptions{SASLType: amqp.SASLTypePlain("assay", password)})
	if err != nil {
		return err
	}
	l.onClose(func() { _ = conn.Close() })
	session, err := conn.NewSession(ctx, nil)
	if err != nil {
		return err
	}
	queue, err := session.NewReceiver(ctx, "/queues/cfx", nil)
	if err != nil {
		return err
	}
	l.addSetting(
		"delivery.cfx=[{name: cfx, url: %q, user: assay, password_file: %q, address: /queues/cfx, alarms: true}]",
		"amqp://"+at[0], file,
	)
	in := l.newInbox("IPC-CFX (RabbitMQ)")
	in.poll = func(ctx context.Context) error {
		m, err := queue.Receive(ctx, nil)
		if err != nil {
			return err
		}
		return errors.Join(in.addCFX(m.GetData()), queue.AcceptMessage(ctx, m))
	}
	return nil
}

func (in *inbox) addCFX(data []byte) error {
	var m struct {
		MessageName string `json:"MessageName"`
		Source      string `json:"Source"`
		MessageBody struct {
			InspectedUnits []struct {
				UnitIdentifier string `json:"UnitIdentifier"`
				OverallResult  string `json:"OverallResult"`
			} `json:"InspectedUnits"`
			RepairedUnits []struct {
				UnitIdentifier string `json:"UnitIdentifier"`
			} `json:"RepairedUnits"`
			Fault struct {
				FaultOccurrenceID string `json:"FaultOccurrenceID"`
			} `json:"Fault"`
			FaultOccurrenceID string `json:"FaultOccurrenceID"`
		}
	}
	err := json.Unmarshal(data, &m)
	switch m.MessageName {
	case "CFX.ResourcePerformance.FaultOccurred":
		in.addAlarm(m.MessageBody.Fault.FaultOccurrenceID, "raised")
	case "CFX.ResourcePerformance.FaultCleared":
		in.addAlarm(m.MessageBody.FaultOccurrenceID, "cleared")
	}
	for _, u := range m.MessageBody.InspectedUnits {
		station := strings.TrimPrefix(m.Source, "Assay.demo.")
		in.addPart(station, u.UnitIdentifier, partVersion{}, u.OverallResult == "Passed")
	}
	for _, u := range m.MessageBody.RepairedUnits {
		in.addRepair(u.UnitIdentifier)
	}
	return err
}

func (l *mesLine) addFiles(context.Context) error {
	folder := filepath.Join(l.dir, "files")
	l.addSetting("delivery.files=[{name: drop, folder: %q, format: csv, per: lot, quiet: 1s, alarms: true}]", folder)
	in := l.newInbox("CSV files")
	in.poll = func(context.Context) error {
		return errors.Join(
			readRows(folder, "LOT-7*.csv", func(cell func(string) string) {
				run, _ := strconv.Atoi(cell("run"))
				revision, _ := strconv.ParseUint(cell("revision"), 10, 64)
				in.addPart(cell("station"), cell("serial"), partVersion{run, revision}, cell("verdict") == "PASS")
				if cell("repaired_by") != "" {
					in.addRepair(cell("serial"))
				}
			}),
			readRows(folder, "alarms/*.csv", func(cell func(string) string) {
				in.addAlarm(cell("id"), cell("state"))
			}))
	}
	return os.MkdirAll(folder, 0o750)
}

// readRows calls `take` for each data row of the CSV files that match pattern. The callback receives a function that
// returns the row's value in a named column.
func readRows(folder, pattern string, take func(cell func(string) string)) error {
	names, err := fs.Glob(os.DirFS(folder), pattern)
	for _, name := range names {
		text, err1 := os.ReadFile(filepath.Join(folder, name))
		rows, err2 := csv.NewReader(bytes.NewReader(text)).ReadAll()
		err = errors.Join(err, err1, err2)
		for i := 1; i < len(rows); i++ {
			take(func(column string) string {
				if at := slices.Index(rows[0], column); at >= 0 {
					return rows[i][at]
				}
				return ""
			})
		}
	}
	return err
}
