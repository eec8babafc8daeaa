package node

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/delivery"
	"github.com/assay-vision/assay/proto"
)

func subscription(c config.Consumer) (delivery.Subscription, error) {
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

func webhookDestination(c config.Webhook) (delivery.Destination, error) {
	s, err := subscription(c.Consumer)
	if err != nil {
		return nil, err
	}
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

func mqttDestination(c config.MQTT) (delivery.Destination, error) {
	s, err := subscription(c.Consumer)
	if err != nil {
		return nil, err
	}
	b, err := broker(c.Broker)
	return delivery.MQTT{
		Subscription: s,
		Broker:       b,
		Topic:        c.Topic,
		AlarmTopic:   c.AlarmTopic,
		StatusTopic:  c.StatusTopic,
	}, err
}

func cfxDestination(c config.CFX) (delivery.Destination, error) {
	s, err := subscription(c.Consumer)
	if err != nil {
		return nil, err
	}
	b, err := broker(c.Broker)
	return delivery.CFX{
		Subscription: s,
		Broker:       b,
		Address:      c.Address,
		VirtualHost:  c.VirtualHost,
		Handle:       c.Handle,
	}, err
}

func filesDestination(c config.Files) (delivery.Destination, error) {
	s, err := subscription(c.Consumer)
	if err != nil {
		return nil, err
	}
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

func broker(c config.Broker) (b delivery.Broker, err error) {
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
	var all []delivery.Destination
	var faults []error
	add := func(key string, d delivery.Destination, name string, err error) {
		if err != nil {
			faults = append(faults, fmt.Errorf("configuration: delivery.%s: %q: %w", key, name, err))
		}
		all = append(all, d)
	}
	for _, webhook := range c.Webhooks {
		d, err := webhookDestination(webhook)
		add("webhooks", d, webhook.Name, err)
	}
	for _, mqtt := range c.MQTT {
		d, err := mqttDestination(mqtt)
		add("mqtt", d, mqtt.Name, err)
	}
	for _, cfx := range c.CFX {
		d, err := cfxDestination(cfx)
		add("cfx", d, cfx.Name, err)
	}
	for _, files := range c.Files {
		d, err := filesDestination(files)
		add("files", d, files.Name, err)
	}
	if err := errors.Join(faults...); err != nil {
		return err
	}

	self := delivery.Node{
		Name:      n.cfg.Name(),
		Version:   n.version,
		Readiness: n.brokerReadiness,
	}
	n.outbox, err = delivery.New(ctx, self, all, n.store, n.log, n.reg)
	if err != nil {
		return fmt.Errorf("configuration: delivery: %w", err)
	}
	return nil
}
