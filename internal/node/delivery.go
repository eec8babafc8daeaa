package node

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/delivery"
	"github.com/assay-vision/assay/proto"
)

// DeliveryConfig configures notifications about parts and alarms.
type DeliveryConfig struct {
	Webhooks List[WebhookConfig] `koanf:"webhooks" doc:"Receivers that get a POST for each part: [{name: mes, url: \"http://127.0.0.1:9000/parts\", secret_file: mes.secret}]. The file holds one secret per line (openssl rand -base64 32); with two lines both sign. ca_file names the CA (PEM) of an https receiver, in place of those of the system. No proxy is used. line, station, lot, work_order, product, recipe and verdicts filter what is sent, and alarms: true adds alarms, here and in the lists below."`
	MQTT     List[MQTTConfig]    `koanf:"mqtt" doc:"MQTT 5 brokers that get each part and the node's retained status: [{name: plant, url: \"mqtts://broker:8883\", user: assay, password_file: mqtt.password}]. Further keys: ca_file, allow_plaintext_password, topic (assay/{line}/{station}/part), alarm_topic (assay/{line}/{station}/alarm), status_topic (assay/nodes/{node}, or none). See docs/brokers.md."`
	CFX      List[CFXConfig]     `koanf:"cfx" doc:"AMQP 1.0 brokers that get IPC-CFX UnitsInspected for each part: [{name: factory, url: \"amqps://broker:5671\", address: /exchanges/cfx, user: assay, password_file: cfx.password}]. Further keys: ca_file, allow_plaintext_password, virtual_host, handle (Assay.{line}.{station})."`
	Files    List[FilesConfig]   `koanf:"files" doc:"Existing folders that get files of parts: [{name: drop, folder: /mnt/mes/aoi, format: csv, per: lot}]. format is csv or ndjson, per is lot or hour. quiet is the time from a lot's last event (10m), or from the end of the hour (1m), until the file is written."`
}

// ConsumerConfig is what all consumers have in common. The fields after Alarms are filters; empty ones match all.
type ConsumerConfig struct {
	Name      string   `koanf:"name" json:"name"`
	Alarms    bool     `koanf:"alarms" json:"alarms,omitempty"`
	Line      string   `koanf:"line" json:"line,omitempty"`
	Station   string   `koanf:"station" json:"station,omitempty"`
	Lot       string   `koanf:"lot" json:"lot,omitempty"`
	WorkOrder string   `koanf:"work_order" json:"work_order,omitempty"`
	Product   string   `koanf:"product" json:"product,omitempty"`
	Recipe    string   `koanf:"recipe" json:"recipe,omitempty"`
	Verdicts  []string `koanf:"verdicts" json:"verdicts,omitempty"`
}

// WebhookConfig is a delivery.Webhook.
type WebhookConfig struct {
	ConsumerConfig `koanf:",squash"`
	URL            string `koanf:"url" json:"url"`
	SecretFile     string `koanf:"secret_file" json:"secret_file"`
	CAFile         string `koanf:"ca_file" json:"ca_file,omitempty"`
}

// BrokerConfig is a delivery.Broker.
type BrokerConfig struct {
	URL                    string `koanf:"url" json:"url"`
	User                   string `koanf:"user" json:"user,omitempty"`
	PasswordFile           string `koanf:"password_file" json:"password_file,omitempty"`
	CAFile                 string `koanf:"ca_file" json:"ca_file,omitempty"`
	AllowPlaintextPassword bool   `koanf:"allow_plaintext_password" json:"allow_plaintext_password,omitempty"`
}

// MQTTConfig is a delivery.MQTT.
type MQTTConfig struct {
	ConsumerConfig `koanf:",squash"`
	BrokerConfig   `koanf:",squash"`
	Topic          string `koanf:"topic" json:"topic,omitempty"`
	AlarmTopic     string `koanf:"alarm_topic" json:"alarm_topic,omitempty"`
	StatusTopic    string `koanf:"status_topic" json:"status_topic,omitempty"`
}

// CFXConfig is a delivery.CFX.
type CFXConfig struct {
	ConsumerConfig `koanf:",squash"`
	BrokerConfig   `koanf:",squash"`
	Address        string `koanf:"address" json:"address"`
	VirtualHost    string `koanf:"virtual_host" json:"virtual_host,omitempty"`
	Handle         string `koanf:"handle" json:"handle,omitempty"`
}

// FilesConfig is a delivery.Files.
type FilesConfig struct {
	ConsumerConfig `koanf:",squash"`
	Folder         string `koanf:"folder" json:"folder"`
	Format         string `koanf:"format" json:"format,omitempty"`
	Per            string `koanf:"per" json:"per,omitempty"`
	Quiet          string `koanf:"quiet" json:"quiet,omitempty"` // a duration, as text: JSON would print nanoseconds
}

// consumerConfig is an entry of one of DeliveryConfig's lists.
type consumerConfig interface {
	subscription() (delivery.Subscription, error)
	// destination reads the files that the entry names.
	destination(delivery.Subscription) (delivery.Destination, error)
}

func destinations[C consumerConfig](key string, l List[C]) (all []delivery.Destination, _ error) {
	for _, c := range l {
		s, filterErr := c.subscription()
		d, err := c.destination(s)
		if err := cmp.Or(filterErr, err); err != nil {
			return nil, fmt.Errorf("configuration: delivery.%s: %q: %w", key, s.Name, err)
		}
		all = append(all, d)
	}
	return all, nil
}

func (c ConsumerConfig) subscription() (delivery.Subscription, error) {
	s := delivery.Subscription{
		Name:   c.Name,
		Alarms: c.Alarms,
		Filter: inspection.PartQuery{
			Line:      c.Line,
			Station:   c.Station,
			Lot:       c.Lot,
			WorkOrder: c.WorkOrder,
			Product:   c.Product,
			Recipe:    c.Recipe,
		},
	}
	for _, name := range c.Verdicts {
		v, err := inspection.ParseVerdict(strings.ToUpper(name))
		if err != nil {
			return s, err
		}
		s.Filter.Verdicts = append(s.Filter.Verdicts, v)
	}
	return s, nil
}

func (c WebhookConfig) destination(s delivery.Subscription) (delivery.Destination, error) {
	file, err := os.ReadFile(c.SecretFile)
	if err != nil {
		return nil, fmt.Errorf("secret_file: %w", err)
	}
	hook := delivery.Webhook{Subscription: s, URL: c.URL}
	if hook.Secrets, err = proto.ParseSecrets(file); err != nil {
		return nil, fmt.Errorf("secret_file %s: %w", c.SecretFile, err)
	}
	hook.RootCAs, err = readCAFile(c.CAFile)
	return hook, err
}

func (c MQTTConfig) destination(s delivery.Subscription) (delivery.Destination, error) {
	b, err := c.broker()
	return delivery.MQTT{
		Subscription: s,
		Broker:       b,
		Topic:        c.Topic,
		AlarmTopic:   c.AlarmTopic,
		StatusTopic:  c.StatusTopic,
	}, err
}

func (c CFXConfig) destination(s delivery.Subscription) (delivery.Destination, error) {
	b, err := c.broker()
	return delivery.CFX{
		Subscription: s,
		Broker:       b,
		Address:      c.Address,
		VirtualHost:  c.VirtualHost,
		Handle:       c.Handle,
	}, err
}

func (c FilesConfig) destination(s delivery.Subscription) (delivery.Destination, error) {
	quiet, err := time.ParseDuration(cmp.Or(c.Quiet, "0"))
	if err != nil {
		return nil, fmt.Errorf("quiet %q is not a duration: write it with its unit, such as 10m", c.Quiet)
	}
	return delivery.Files{
		Subscription: s,
		Folder:       c.Folder,
		Format:       c.Format,
		Per:          c.Per,
		Quiet:        quiet,
	}, nil
}

func (c BrokerConfig) broker() (b delivery.Broker, err error) {
	b = delivery.Broker{
		URL:                    c.URL,
		User:                   c.User,
		AllowPlaintextPassword: c.AllowPlaintextPassword,
	}
	if c.PasswordFile != "" {
		file, err := os.ReadFile(c.PasswordFile)
		if err != nil {
			return b, fmt.Errorf("password_file: %w", err)
		}
		if b.Password = strings.TrimRight(string(inspection.PlainText(file)), "\r\n"); b.Password == "" {
			return b, fmt.Errorf("password_file %s is empty: write the password into it", c.PasswordFile)
		}
	}
	b.RootCAs, err = readCAFile(c.CAFile)
	return b, err
}

// readCAFile returns nil, which means the system's CAs, for an empty path.
func readCAFile(path string) (*x509.CertPool, error) {
	if path == "" {
		return nil, nil
	}
	pem, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("ca_file: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(inspection.PlainText(pem)) {
		return nil, fmt.Errorf("ca_file %s holds no certificate: export the CA's certificate as PEM (Base-64)", path)
	}
	return pool, nil
}

func (n *Node) openDelivery(ctx context.Context) (err error) {
	c := n.cfg.Delivery
	webhooks, webhooksErr := destinations("webhooks", c.Webhooks)
	mqtt, mqttErr := destinations("mqtt", c.MQTT)
	cfx, cfxErr := destinations("cfx", c.CFX)
	files, filesErr := destinations("files", c.Files)
	if err := errors.Join(webhooksErr, mqttErr, cfxErr, filesErr); err != nil {
		return err
	}
	self := delivery.Node{
		Name:      n.cfg.Name(),
		Version:   n.version,
		Readiness: n.brokerReadiness,
	}
	if n.outbox, err = delivery.New(
		ctx,
		self,
		slices.Concat(webhooks, mqtt, cfx, files),
		n.store,
		n.log,
		n.reg,
	); err != nil {
		return fmt.Errorf("configuration: delivery: %w", err)
	}
	return nil
}
