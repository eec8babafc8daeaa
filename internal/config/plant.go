package config

import "time"

// Plant holds the settings that all nodes have in common. Each section is a series of revisions in the database. In a
// Config it is only what the node's file proposes: package settings has the values that are in effect.
type Plant struct {
	// How frames are grouped into parts.
	Parts Parts `koanf:"parts"`
	// Stations at which a PLC or assay hermes announces each part.
	Arming Arming `koanf:"arming"`
	// Alarms about stations, disks and consumers.
	Alarms Alarms `koanf:"alarms"`
	// Notifications about parts. Files and folders are those of the node that delivers, so name them by full paths.
	Delivery Delivery `koanf:"delivery"`
	// Shifts, for the statistics and the line view.
	Stats Stats `koanf:"stats"`
	// How long results and images are kept.
	Retention Retention `koanf:"retention"`
	// Roles for the users of single sign-on.
	SSO SSO `koanf:"sso"`
}

// SSO gives roles to the users that listen.proxies name.
type SSO struct {
	// The role and the lines of each group: [{group: quality, role: engineer}, {group: l3-operators, role: reviewer,
	// lines: [L3]}]. A user gets the strongest role of their groups, on the lines of the groups that give this role.
	// Empty: no such user has access.
	Groups List[SSOGroup] `koanf:"groups"`
}

// SSOGroup is an access.Group as it is written.
type SSOGroup struct {
	// The group's name, as the proxy sends it. Required.
	Group string `koanf:"group" json:"group"`
	// The role of its users. Required.
	Role string `koanf:"role" json:"role"`
	// The lines to which the role is limited. Default: all lines.
	Lines []string `koanf:"lines" json:"lines,omitempty"`
}

// Parts says how frames become parts.
type Parts struct {
	// What your code readers send for a code that they could not read, besides the usual texts such as NoRead, ERROR
	// and ?. Case and punctuation do not matter. Such a frame has no serial.
	NoRead []string `koanf:"no_read"`
	// How many runs a serial may have at one station within 10 minutes. Beyond that it is treated as a reader's error
	// text: the interlock refuses it, and status warns. 0: any number.
	MaxRuns int `koanf:"max_runs"`
	// How many retests may clear a called defect without a recorded repair. Each must be taken at least 10 s after the
	// run before it. A retest never clears an operator's rejection or a hold. 0: every defect needs a repair or a
	// false call.
	MaxRetests int `koanf:"max_retests"`
	// Each product counts its own serials, so two products may have the same one. A part is then its serial with the
	// GTIN or part number in its code, or else with its recipe. A station answers for its newest run of the serial.
	// Without such codes, a hold or rejection does not reach other recipes.
	SerialsPerProduct bool `koanf:"serials_per_product"`
	// Stations, each as LINE/STATION, whose serials are the ids of reusable carriers. There each run is a new part, so
	// a bad part passes if it is measured again until an image is good.
	CarrierStations []string `koanf:"carrier_stations"`
	// Stations, each as LINE/STATION, at which several cameras take the same view on purpose. There a PASS of one
	// camera replaces an earlier FAIL of another.
	SharedStations []string `koanf:"shared_stations"`
}

// Alarms configures alarms.
type Alarms struct {
	// The alarms to raise: [{kind: consecutive_defects, count: 5}, {kind: no_frames, line: line-1, for: 2m}]. On by
	// default, with their limits: camera_away (for 30s), disk_space (days 7), consumer_failing (for 5m). Off until a
	// rule names them: consecutive_defects (count 3), repeated_location (count 3, of 10, radius_px 20), late_answers
	// (count 5, of 100), no_frames (for 5m), frozen_camera (count 3), value_drift (count 15, of 50). line and station
	// narrow a rule. disabled: true turns the kind off there, or everywhere: {kind: camera_away, disabled: true}.
	Rules List[AlarmRule] `koanf:"rules"`
	// How long the trouble must be over before its alarm is cleared. 0: no delay.
	ClearAfter time.Duration `koanf:"clear_after"`
}

// AlarmRule is an alarm.Rule as it is written.
type AlarmRule struct {
	// What the rule watches: one of the kinds above. Required.
	Kind string `koanf:"kind" json:"kind"`
	// The only line to which the rule applies. Default: all.
	Line string `koanf:"line" json:"line,omitempty"`
	// The only station to which the rule applies. Default: all.
	Station string `koanf:"station" json:"station,omitempty"`
	// Exempt this line or station from the alarm.
	Disabled bool `koanf:"disabled" json:"disabled,omitempty"`
	// How many parts, frames or answers raise the alarm. Default: by kind.
	Count int `koanf:"count" json:"count,omitempty"`
	// Among how many of the latest ones they are counted. For value_drift: the first so many give the baseline.
	// Default: by kind.
	Of int `koanf:"of" json:"of,omitempty"`
	// How close defects must lie to count as one location. Values: px. Default: 20.
	Radius float64 `koanf:"radius_px" json:"radius_px,omitempty"`
	// How long the trouble must last. Values: a duration such as `5m`. Default: by kind.
	For string `koanf:"for" json:"for,omitempty"`
	// The alarm is raised when the disk will be full within this time. Values: days. Default: 7.
	Days float64 `koanf:"days" json:"days,omitempty"`
}

// Delivery configures notifications about parts and alarms.
type Delivery struct {
	// Receivers that get a POST for each part: [{name: mes, url: "http://127.0.0.1:9000/parts", secret_file:
	// mes.secret}]. The file holds one secret per line (openssl rand -base64 32); with two lines both sign. ca_file
	// names the CA (PEM) of an https receiver, in place of those of the system. No proxy is used. line, station, lot,
	// work_order, product, recipe and verdicts filter what is sent, and alarms: true adds alarms, here and in the
	// lists below. If the URL holds a token, write it into a file, and name that in url_file in place of url.
	Webhooks List[Webhook] `koanf:"webhooks"`
	// MQTT 5 brokers that get each part and the node's retained status: [{name: plant, url: "mqtts://broker:8883",
	// user: assay, password_file: mqtt.password}]. Further keys: ca_file, allow_plaintext_password, topic
	// (assay/{line}/{station}/part), alarm_topic (assay/{line}/{station}/alarm), status_topic (assay/nodes/{node}, or
	// none). See docs/how-to/messages.md.
	MQTT List[MQTT] `koanf:"mqtt"`
	// AMQP 1.0 brokers that get IPC-CFX UnitsInspected for each part: [{name: factory, url: "amqps://broker:5671",
	// address: /exchanges/cfx, user: assay, password_file: cfx.password}]. Further keys: ca_file,
	// allow_plaintext_password, virtual_host, handle (Assay.{line}.{station}).
	CFX List[CFX] `koanf:"cfx"`
	// Existing folders that get files of parts: [{name: drop, folder: /mnt/mes/aoi, format: csv, per: lot}]. format is
	// csv or ndjson, per is lot or hour. quiet is the time from a lot's last event (10m), or from the end of the hour
	// (1m), until the file is written.
	Files List[Files] `koanf:"files"`
	// Address at which browsers open the page, for the link in each part's message: https://aoi.plant. Set it behind a
	// proxy or load balancer. Empty: the HTTP port of the node that sends, at its listen.public_host, or else its
	// address. On 0.0.0.0 that is its host name if listen.hosts has it, or else the address of its default route.
	PageURL string `koanf:"page_url"`
}

// Consumer is what all consumers have in common. The fields after Alarms are filters; empty ones match all.
type Consumer struct {
	// The consumer's name, under which its progress is kept. Required.
	Name string `koanf:"name" json:"name"`
	// Send alarms too.
	Alarms bool `koanf:"alarms" json:"alarms,omitempty"`
	// Send only parts of this line. Default: all.
	Line string `koanf:"line" json:"line,omitempty"`
	// Send only parts of this station. Default: all.
	Station string `koanf:"station" json:"station,omitempty"`
	// Send only parts of this lot. Default: all.
	Lot string `koanf:"lot" json:"lot,omitempty"`
	// Send only parts of this work order. Default: all.
	WorkOrder string `koanf:"work_order" json:"work_order,omitempty"`
	// Send only parts of this product. Default: all.
	Product string `koanf:"product" json:"product,omitempty"`
	// Send only parts of this recipe. Default: all.
	Recipe string `koanf:"recipe" json:"recipe,omitempty"`
	// Send only parts with one of these verdicts. Default: all.
	Verdicts []string `koanf:"verdicts" json:"verdicts,omitempty"`
}

// Webhook is a destination.Webhook.
type Webhook struct {
	Consumer `koanf:",squash"`
	// The receiver's URL, without a query. Required without `url_file`.
	URL string `koanf:"url" json:"url,omitempty"`
	// A file with the URL, for one that holds a token.
	URLFile string `koanf:"url_file" json:"url_file,omitempty"`
	// A file with the secret that signs each request. With two lines, both sign. Required.
	SecretFile string `koanf:"secret_file" json:"secret_file"`
	// The CA of an https receiver, in PEM. Default: the system's.
	CAFile string `koanf:"ca_file" json:"ca_file,omitempty"`
}

// Broker is a destination.Broker.
type Broker struct {
	// The broker's URL. Required.
	URL string `koanf:"url" json:"url"`
	// The user to log in as.
	User string `koanf:"user" json:"user,omitempty"`
	// A file with the user's password.
	PasswordFile string `koanf:"password_file" json:"password_file,omitempty"`
	// The broker's CA, in PEM. Default: the system's.
	CAFile string `koanf:"ca_file" json:"ca_file,omitempty"`
	// Allow the password to cross the network without TLS.
	AllowPlaintextPassword bool `koanf:"allow_plaintext_password" json:"allow_plaintext_password,omitempty"`
}

// MQTT is a destination.MQTT.
type MQTT struct {
	Consumer `koanf:",squash"`
	Broker   `koanf:",squash"`
	// The topic of parts. Further placeholders are `{product}`, `{recipe}` and `{lot}`. Default:
	// `assay/{line}/{station}/part`.
	Topic string `koanf:"topic" json:"topic,omitempty"`
	// The topic of alarms. A further placeholder is `{kind}`. Default: `assay/{line}/{station}/alarm`.
	AlarmTopic string `koanf:"alarm_topic" json:"alarm_topic,omitempty"`
	// The topic of the node's retained status, or `none`. Default: `assay/nodes/{node}`.
	StatusTopic string `koanf:"status_topic" json:"status_topic,omitempty"`
}

// CFX is a destination.CFX.
type CFX struct {
	Consumer `koanf:",squash"`
	Broker   `koanf:",squash"`
	// Where messages go. In RabbitMQ 4: `/exchanges/NAME`, `/exchanges/NAME/ROUTING_KEY` or `/queues/NAME`. Required.
	Address string `koanf:"address" json:"address"`
	// RabbitMQ's virtual host. Default: the broker's.
	VirtualHost string `koanf:"virtual_host" json:"virtual_host,omitempty"`
	// The messages' `Source`. Default: `Assay.{line}.{station}`.
	Handle string `koanf:"handle" json:"handle,omitempty"`
}

// Files is a destination.Files.
type Files struct {
	Consumer `koanf:",squash"`
	// The folder, which must exist. Required.
	Folder string `koanf:"folder" json:"folder"`
	// The files' format. Values: `csv`, `ndjson`. Default: `csv`.
	Format string `koanf:"format" json:"format,omitempty"`
	// What one file holds. Values: `lot`, `hour`. Default: `lot`.
	Per string `koanf:"per" json:"per,omitempty"`
	// The time from a lot's last event, or from the end of the hour, until the file is written. Values: a duration.
	// Default: `10m` for a lot, `1m` for an hour.
	Quiet string `koanf:"quiet" json:"quiet,omitempty"`
}

// Arming configures the stations at which a line controller announces each part.
type Arming struct {
	// Armed stations, each as LINE/STATION, besides those under plc. There a frame without a run id belongs to the
	// armed request, and is UNDETERMINED without one. In a cluster, list those under plc too.
	Stations []string `koanf:"stations"`
	// How long a request waits for its images after it is armed. Give more than the time from armed to the last
	// image's arrival, and on a moving belt less than the cycle time.
	Timeout time.Duration `koanf:"timeout"`
	// How long no image must arrive after a fault, before a request is armed again; after a timeout, that timeout is
	// added. A request that is made meanwhile expires unarmed. The same limits apply as for timeout.
	Settle time.Duration `koanf:"settle"`
}

// Stats configures the statistics.
type Stats struct {
	// The plant's time zone, such as Asia/Shanghai. Empty: the first zone that the plant has stored, which is
	// that of its first node's host unless one was stated. Backups carry it.
	TimeZone string `koanf:"time_zone"`
	// When each shift begins in that zone, as HH:MM on a quarter hour. A shift lasts until the next one. Empty: one
	// shift from midnight.
	Shifts []string `koanf:"shifts"`
}

// Retention says how long results and images are kept.
type Retention struct {
	// Days to keep results, parts and their images. It needs the shared database of record.url. 0: for ever.
	Days int `koanf:"days"`
	// Days to keep images of PASS frames (recipes say which are kept at all). 0: until images.budget is used.
	PassImageDays int `koanf:"pass_image_days"`
	// Days to keep all other images, also in the bucket. 0: until images.budget is used.
	ImageDays int `koanf:"image_days"`
}
