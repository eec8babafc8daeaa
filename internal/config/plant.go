package config

import "time"

// Plant contains the settings that all nodes share. Config.Plant is only what this node's own configuration says. The
// values actually in effect are stored in the database, with a revision history; use package settings to read them.
type Plant struct {
	// How camera frames are grouped by the manufactured part that they show.
	Parts Parts `koanf:"parts"`
	// Stations where a PLC, or the assay hermes command, tells Assay about each part before its images are taken.
	Arming Arming `koanf:"arming"`
	// Alarms about problems with stations, disk space and the delivery of results.
	Alarms Alarms `koanf:"alarms"`
	// Where to send the result of each part. Give full paths for files and folders, because they are opened on
	// whichever node sends the results.
	Delivery Delivery `koanf:"delivery"`
	// The plant's work shifts, by which the production statistics are grouped.
	Stats Stats `koanf:"stats"`
	// How long results and images are kept.
	Retention Retention `koanf:"retention"`
	// Roles for the users of single sign-on.
	SSO SSO `koanf:"sso"`
}

// SSO assigns roles to single sign-on users. These users are authenticated by a reverse proxy that is listed in
// listen.proxies.
type SSO struct {
	// The role and the production lines that each group of users gets: [{group: quality, role: engineer}, {group:
	// l3-operators, role: reviewer, lines: [L3]}]. A user in several groups gets the strongest role. Only the groups
	// with that role determine the user's lines. If the list is empty, nobody has access through single sign-on.
	Groups List[SSOGroup] `koanf:"groups"`
}

// SSOGroup is the configuration form of an access.Group.
type SSOGroup struct {
	// The group's name, as the proxy sends it. Required.
	Group string `koanf:"group" json:"group"`
	// The role that the group's members get. Required.
	Role string `koanf:"role" json:"role"`
	// The lines to which the role is limited. Default: all lines.
	Lines []string `koanf:"lines" json:"lines,omitempty"`
}

// Parts configures how camera frames are grouped by manufactured part, and how repeated inspections of a part are
// treated.
type Parts struct {
	// Additional texts that your code readers send when they cannot read a code. Common texts such as NoRead, ERROR and
	// ? are always recognised. Case and punctuation do not matter. A frame with such a text has no serial.
	NoRead []string `koanf:"no_read"`
	// How many times one serial may be inspected at one station within 10 minutes. Above this limit, the serial is
	// assumed to be a code reader's error text. Parts with that serial may then not leave the station, and the status
	// shows a warning. 0 means no limit.
	MaxRuns int `koanf:"max_runs"`
	// How many chances a failed part gets to pass by being inspected again, without a recorded repair. Each retest must
	// come at least 10 s after the previous inspection. A retest never clears a part that is on hold or that an
	// operator judged bad. With 0, every defect must be repaired or marked as a false call.
	MaxRetests int `koanf:"max_retests"`
	// Let an identical repair without an `id`, or an identical waiver of a challenge without `etags`, count as a new one
	// at once. By default, such a call is taken for a retry for 10 minutes, and covers no failure that came after the
	// first call. With this setting, a program that repeats a call after a timeout can free a bad part or a faulty
	// station.
	RepeatsCoverNewFailures bool `koanf:"repeats_cover_new_failures"`
	// Set this if different products may have the same serial. A part is then identified by its serial plus the GTIN or
	// part number in its barcode. If the barcode has neither, each recipe counts as a separate product. A part that has a
	// defect, is suspect or is on hold under one recipe can then still pass under another. When asked about a serial, a
	// station uses its newest inspection of that serial.
	SerialsPerProduct bool `koanf:"serials_per_product"`
	// Stations, each as LINE/STATION, that answer only for themselves. A part may pass there although it has a defect at
	// another station, or is suspect there. List a station if your plant routes bad parts through it on purpose, for
	// example to sort them out further down the line. A hold still stops a part at these stations.
	IndependentStations []string `koanf:"independent_stations"`
	// Stations, each as LINE/STATION, where the serial identifies a reusable carrier rather than the part. Every
	// inspection there counts as a new part. A bad part can therefore pass if it is inspected repeatedly until an image
	// looks good.
	CarrierStations []string `koanf:"carrier_stations"`
	// Stations, each as LINE/STATION, where several cameras are meant to show the same side (view) of a part. At these
	// stations, a PASS from one camera replaces an earlier FAIL from another.
	SharedStations []string `koanf:"shared_stations"`
}

// Alarms configures alarms.
type Alarms struct {
	// The alarms to raise: [{kind: consecutive_defects, count: 5}, {kind: no_frames, line: line-1, for: 2m}]. On by
	// default, with their limits: camera_away (for 30s), disk_space (days 7), consumer_failing (for 5m), unobserved.
	// Off until a rule names them: consecutive_defects (count 3), repeated_location (count 3, of 10, radius_px 20),
	// late_answers (count 5, of 100), no_frames (for 5m), frozen_camera (count 3), value_drift (count 15, of 50),
	// not_judged (count 5), low_yield (of 100, percent 80). line and station narrow a rule. disabled: true turns the kind
	// off there, or everywhere: {kind: camera_away, disabled: true}.
	Rules List[AlarmRule] `koanf:"rules"`
	// The delay between the end of a problem and the clearing of its alarm. 0 means no delay.
	ClearAfter time.Duration `koanf:"clear_after"`
}

// AlarmRule is the configuration form of an alarm.Rule.
type AlarmRule struct {
	// The kind of alarm, such as `no_frames`. The description of `alarms.rules` lists all kinds. Required.
	Kind string `koanf:"kind" json:"kind"`
	// The only line to which the rule applies. Default: all.
	Line string `koanf:"line" json:"line,omitempty"`
	// The only station to which the rule applies. Default: all.
	Station string `koanf:"station" json:"station,omitempty"`
	// Exempt this line or station from the alarm.
	Disabled bool `koanf:"disabled" json:"disabled,omitempty"`
	// How many parts, frames or answers raise the alarm. Default: depends on the kind.
	Count int `koanf:"count" json:"count,omitempty"`
	// How many recent parts, frames or answers are considered. For example, `count: 5` with `of: 100` means 5 of the
	// last 100. For value_drift, this key is the number of initial values that form the baseline. Default: depends on
	// the kind.
	Of int `koanf:"of" json:"of,omitempty"`
	// How close defects must lie to count as one location. Values: px. Default: 20.
	Radius float64 `koanf:"radius_px" json:"radius_px,omitempty"`
	// How long the problem must last before the alarm is raised. Values: a duration such as `5m`. Default: depends on
	// the kind.
	For string `koanf:"for" json:"for,omitempty"`
	// The alarm is raised when the disk will be full within this time. Values: days. Default: 7.
	Days float64 `koanf:"days" json:"days,omitempty"`
	// The alarm is raised when the first-pass yield falls below this limit. Values: percent. Default: 80.
	Percent float64 `koanf:"percent" json:"percent,omitempty"`
}

// Delivery configures notifications about parts and alarms.
type Delivery struct {
	// Receivers that get a POST for each part: [{name: mes, url: "http://127.0.0.1:9000/parts", secret_file:
	// mes.secret}]. The file contains one secret per line (openssl rand -base64 32); if there are two, requests are
	// signed with both. ca_file gives the CA (PEM) of an https receiver, instead of the system's CAs. No proxy is used.
	// If the URL contains a token, write it into a file and set url_file instead of url. In this list and the lists
	// below, line, station, lot, work_order, product, recipe and verdicts filter what is sent, and alarms: true adds
	// alarms.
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
	// Existing folders into which the parts' results are written as files: [{name: drop, folder: /mnt/mes/aoi, format:
	// csv, per: lot}]. `format` is csv or ndjson. `per` chooses one file per lot or per hour. `quiet` is the delay
	// before a file is written: by default 10m after a lot's last event, or 1m after the end of the hour.
	Files List[Files] `koanf:"files"`
	// The address at which browsers open the console, such as https://aoi.plant. It is used for the link in each part's
	// message, so set it if you have a proxy or load balancer. If empty, the link points to the sending node's HTTP
	// port, at listen.public_host or else at the listen address. A node that listens on 0.0.0.0 uses its host name if
	// that is in listen.hosts, and otherwise the address of its default route.
	PageURL string `koanf:"page_url"`
}

// Consumer contains the settings that webhooks, brokers and output folders have in common. The fields after Alarms
// filter the parts that are sent. An empty filter matches every part.
type Consumer struct {
	// A name for this webhook, broker or folder. Assay uses the name to remember which messages it has already
	// delivered. Required.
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

// Webhook is the configuration form of a destination.Webhook.
type Webhook struct {
	Consumer `koanf:",squash"`
	// The receiver's URL, without a query. Required without `url_file`.
	URL string `koanf:"url" json:"url,omitempty"`
	// A file that contains the URL. Use it if the URL includes a token.
	URLFile string `koanf:"url_file" json:"url_file,omitempty"`
	// A file with the secret that signs each request. If it has two lines, requests are signed with both. Required
	// without `secret_id`.
	SecretFile string `koanf:"secret_file" json:"secret_file,omitempty"`
	// The ID of a secret that the database keeps. The node writes this key when an admin adds the webhook in the page.
	SecretID string `koanf:"secret_id" json:"secret_id,omitempty"`
	// The CA of an https receiver, in PEM. Default: the system's.
	CAFile string `koanf:"ca_file" json:"ca_file,omitempty"`
}

// Broker is the configuration form of a destination.Broker.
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

// MQTT is the configuration form of a destination.MQTT.
type MQTT struct {
	Consumer `koanf:",squash"`
	Broker   `koanf:",squash"`
	// The MQTT topic for messages about parts. It may also contain the placeholders `{product}`, `{recipe}` and
	// `{lot}`. Default: `assay/{line}/{station}/part`.
	Topic string `koanf:"topic" json:"topic,omitempty"`
	// The MQTT topic for alarms. It may also contain the placeholder `{kind}`. Default: `assay/{line}/{station}/alarm`.
	AlarmTopic string `koanf:"alarm_topic" json:"alarm_topic,omitempty"`
	// The topic of the node's retained status, or `none`. Default: `assay/nodes/{node}`.
	StatusTopic string `koanf:"status_topic" json:"status_topic,omitempty"`
}

// CFX is the configuration form of a destination.CFX.
type CFX struct {
	Consumer `koanf:",squash"`
	Broker   `koanf:",squash"`
	// Where messages go. In RabbitMQ 4: `/exchanges/NAME`, `/exchanges/NAME/ROUTING_KEY` or `/queues/NAME`. Required.
	Address string `koanf:"address" json:"address"`
	// RabbitMQ's virtual host. Default: the broker's.
	VirtualHost string `koanf:"virtual_host" json:"virtual_host,omitempty"`
	// The sender's name in the `Source` field of each CFX message. Default: `Assay.{line}.{station}`.
	Handle string `koanf:"handle" json:"handle,omitempty"`
}

// Files is the configuration form of a destination.Files.
type Files struct {
	Consumer `koanf:",squash"`
	// The folder, which must exist. Required.
	Folder string `koanf:"folder" json:"folder"`
	// The files' format. Values: `csv`, `ndjson`. Default: `csv`.
	Format string `koanf:"format" json:"format,omitempty"`
	// Whether one file is written for each lot or for each hour. Values: `lot`, `hour`. Default: `lot`.
	Per string `koanf:"per" json:"per,omitempty"`
	// How long to wait before writing a file, counted from the lot's last event or from the end of the hour. Values: a
	// duration. Default: `10m` for a lot, `1m` for an hour.
	Quiet string `koanf:"quiet" json:"quiet,omitempty"`
}

// Arming configures the stations where a line controller, such as a PLC, requests each inspection. The request arms the
// station: the next images are assigned to the requested part.
type Arming struct {
	// Stations, each as LINE/STATION, where a line controller requests each part's inspection before the images arrive.
	// A frame without a run id is assigned to the requested part. If no part was requested, the frame is UNDETERMINED.
	// A single node automatically includes the stations from the plc section, but in a cluster you must list them here
	// too.
	Stations []string `koanf:"stations"`
	// How long a station waits for a part's images once it is armed (ready for that part). Allow enough time for the
	// last image to arrive. On a moving belt, keep the value below the cycle time.
	Timeout time.Duration `koanf:"timeout"`
	// The pause after a fault, such as an extra trigger. The station accepts the next part once no image has arrived
	// for this long. If the fault was a timeout, the pause is longer by that timeout. A request made during the pause
	// expires. Choose the value as you would for timeout.
	Settle time.Duration `koanf:"settle"`
}

// Stats configures the statistics.
type Stats struct {
	// The plant's time zone, such as Asia/Shanghai. If empty, the first zone that was stored stays in effect. By
	// default, that is the local zone of the plant's first node. The zone is included in backups.
	TimeZone string `koanf:"time_zone"`
	// The start time of each shift in the plant's time zone, as HH:MM on a quarter hour. A shift lasts until the next
	// begins. If empty, there is one shift that starts at midnight.
	Shifts []string `koanf:"shifts"`
}

// Retention says how long results and images are kept.
type Retention struct {
	// Days to keep results, parts and their images. A limit requires PostgreSQL (see record.url). 0: for ever.
	Days int `koanf:"days"`
	// Days to keep the images of PASS frames. Each recipe decides which of these images are saved in the first place.
	// The images of a part that waits for review or is on hold stay longer. 0: until the disk space in images.budget is
	// used up.
	PassImageDays int `koanf:"pass_image_days"`
	// Days to keep the images of frames that are not PASS, both on disk and in the S3 bucket. The images of a part
	// that waits for review or is on hold stay longer. 0: until the disk space in images.budget is used up.
	ImageDays int `koanf:"image_days"`
}
