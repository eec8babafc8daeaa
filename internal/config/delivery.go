package config

import (
	"cmp"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/proto"
)

// maxSecretFile is the size limit, in bytes, for the secret and CA files of webhooks and brokers. For comparison, a
// system's CA bundle is about 200 KiB.
const maxSecretFile = 4 << 20

// consumerSettings is the configuration of one external receiver of results. Webhook, MQTT, CFX and Files implement it.
type consumerSettings interface {
	subscription() (destination.Subscription, error)
	// destination builds a Destination from the settings. It returns an error for invalid settings. An error from
	// reading a file is stored in files.err instead.
	destination(s destination.Subscription, files *secretFiles) (destination.Destination, error)
}

func (c Delivery) consumers() (all []consumerSettings) {
	for _, w := range c.Webhooks {
		all = append(all, w)
	}
	for _, m := range c.MQTT {
		all = append(all, m)
	}
	for _, x := range c.CFX {
		all = append(all, x)
	}
	for _, f := range c.Files {
		all = append(all, f)
	}
	return all
}

// Subscriptions returns the name and the filters of every configured webhook, broker and output folder.
func (c Delivery) Subscriptions() (all []destination.Subscription) {
	for _, settings := range c.consumers() {
		s, _ := settings.subscription() // Validate reports the error
		all = append(all, s)
	}
	return all
}

func (c Delivery) validate(p *problems) {
	var all []destination.Destination
	for _, settings := range c.consumers() {
		s, err := settings.subscription()
		d, fault := settings.destination(s, &secretFiles{unread: true})
		if err = cmp.Or(err, fault); err == nil {
			all = append(all, d)
		}
		p.require(err == nil, "delivery", "has a fault in %q: %v", s.Name, err)
	}
	err := destination.Validate(all)
	p.require(err == nil, "delivery", "has a fault: %v", err)
	p.require(c.PageURL == "" || isPageURL(c.PageURL), "delivery.page_url",
		"is not an http:// or https:// address of at most %d bytes, without user, ? and #: write it like %s",
		inspection.MaxName, "https://aoi.plant")
}

func isPageURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.User == nil &&
		len(text) <= inspection.MaxName && utf8.ValidString(text) && !strings.ContainsAny(text, "?#&<> ")
}

// Destinations builds a Destination for each configured webhook, broker and output folder. The settings must be valid.
// It reads the secret and CA files that the settings name. If a file is missing or unusable on this node, the entry
// becomes a destination.Unavailable. Each destination's Version is a hash of its settings and file contents.
//
// findSecret returns the secret with a given secret_id.
func (c Delivery) Destinations(findSecret func(id string) (string, error)) (all []destination.Destination) {
	for _, settings := range c.consumers() {
		s, _ := settings.subscription() // Validate reports the error
		files := &secretFiles{content: map[string][]byte{}, findSecret: findSecret}
		d, err := settings.destination(s, files)
		if err = cmp.Or(files.err, err); err == nil {
			err = destination.Validate([]destination.Destination{d})
		}
		s.Version = fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%#v %q %v", settings, files.content, err)))
		if err == nil {
			// Build the destination again, now that s.Version is set. The files are cached and are not read twice.
			d, err = settings.destination(s, files)
		}
		if err != nil {
			d = destination.Unavailable{Subscription: s, Reason: fmt.Errorf("this node does not serve it: %w", err)}
		}
		all = append(all, d)
	}
	return all
}

func (c Consumer) subscription() (destination.Subscription, error) {
	s := destination.Subscription{
		Name:   c.Name,
		Alarms: c.Alarms,
		Filter: trace.RunQuery{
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

func (c Webhook) destination(s destination.Subscription, files *secretFiles) (destination.Destination, error) {
	switch {
	case c.SecretFile != "" && c.SecretID != "":
		return nil, errors.New("it has both secret_file and secret_id: remove one of them")
	case c.SecretFile == "" && c.SecretID == "":
		return nil, errors.New("it has no secret_file: name one, so that the receiver can verify the sender")
	case (c.URL == "") == (c.URLFile == ""):
		return nil, errors.New("it needs either url or url_file: set one of them")
	case strings.ContainsAny(c.URL, "?#"):
		return nil, errors.New("its url has a query, which may contain a token, and the database keeps all settings: " +
			"write the URL into a file, and name that in url_file")
	}
	return destination.Webhook{
		Subscription: s,
		URL:          cmp.Or(c.URL, files.line("url_file", c.URLFile, "https://unread")),
		Secrets:      files.secrets(c.SecretFile, c.SecretID),
		RootCAs:      files.certificates(c.CAFile),
	}, nil
}

func (c MQTT) destination(s destination.Subscription, files *secretFiles) (destination.Destination, error) {
	return destination.MQTT{
		Subscription: s,
		Broker:       c.broker(files),
		Topic:        c.Topic,
		AlarmTopic:   c.AlarmTopic,
		StatusTopic:  c.StatusTopic,
	}, nil
}

func (c CFX) destination(s destination.Subscription, files *secretFiles) (destination.Destination, error) {
	return destination.CFX{
		Subscription: s,
		Broker:       c.broker(files),
		Address:      c.Address,
		VirtualHost:  c.VirtualHost,
		Handle:       c.Handle,
	}, nil
}

func (c Files) destination(s destination.Subscription, _ *secretFiles) (destination.Destination, error) {
	quiet, err := time.ParseDuration(cmp.Or(c.Quiet, "0"))
	if err != nil {
		return nil, fmt.Errorf("quiet %q is not a duration: write it with its unit, such as 10m", c.Quiet)
	}
	return destination.Files{
		Subscription: s,
		Folder:       c.Folder,
		Format:       c.Format,
		Per:          c.Per,
		Quiet:        quiet,
	}, nil
}

func (c Broker) broker(files *secretFiles) destination.Broker {
	return destination.Broker{
		URL:                    c.URL,
		User:                   c.User,
		Password:               files.line("password_file", c.PasswordFile, "unread"),
		RootCAs:                files.certificates(c.CAFile),
		AllowPlaintextPassword: c.AllowPlaintextPassword,
	}
}

// secretFiles reads and caches the secret and CA files of one webhook or broker. Its errors never reveal the files'
// contents.
type secretFiles struct {
	// unread makes the methods return placeholders without reading any file. It is set when the settings are only being
	// validated.
	unread  bool
	content map[string][]byte // content caches the contents of each file by path.
	err     error             // the first error

	findSecret func(id string) (string, error)
}

func (f *secretFiles) fail(key, path string, err error) {
	if err != nil && f.err == nil {
		f.err = fmt.Errorf("%s %s: %w", key, path, err)
	}
}

func (f *secretFiles) read(key, path string) []byte {
	if text, ok := f.content[path]; ok {
		return text
	}
	info, err := os.Stat(path)
	// Read only small regular files, because reading a device or a pipe might never finish.
	if err == nil && (!info.Mode().IsRegular() || info.Size() > maxSecretFile) {
		err = errors.New("it is not a small regular file")
	}
	if err == nil {
		f.content[path], err = os.ReadFile(path)
	}
	if err != nil {
		f.fail(key, path, fmt.Errorf("%w: copy the file to this node", cmp.Or(errors.Unwrap(err), err)))
	}
	return f.content[path]
}

// line returns a file's text without the trailing newline, or "" if path is empty.
func (f *secretFiles) line(key, path, standIn string) string {
	if path == "" {
		return ""
	}
	if f.unread {
		return standIn
	}
	text := strings.TrimRight(string(inspection.PlainText(f.read(key, path))), "\r\n")
	if text == "" {
		f.fail(key, path, errors.New("the file is empty: write the secret into it"))
	}
	return text
}

// secrets returns a webhook's signing secrets, from a file or else from the database.
func (f *secretFiles) secrets(path, id string) [][]byte {
	if f.unread {
		return [][]byte{nil}
	}
	if id != "" {
		line, err := f.findSecret(id)
		secrets, invalid := proto.ParseSecrets([]byte(line))
		f.fail("secret_id", id, cmp.Or(err, invalid))
		return secrets
	}
	secrets, err := proto.ParseSecrets(f.read("secret_file", path))
	f.fail("secret_file", path, err)
	return secrets
}

// certificates reads a PEM file of CAs. If path is empty it returns nil, which selects the system's CAs.
func (f *secretFiles) certificates(path string) *x509.CertPool {
	if path == "" {
		return nil
	}
	pool := x509.NewCertPool()
	if !f.unread && !pool.AppendCertsFromPEM(inspection.PlainText(f.read("ca_file", path))) {
		f.fail("ca_file", path, errors.New("it contains no certificate: export the CA's certificate as PEM (Base-64)"))
	}
	return pool
}
