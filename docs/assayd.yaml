# The effective configuration of assayd. Every key may be left out.
# The environment overrides it: ASSAYD_LISTEN__GRPC is listen.grpc; --set listen.grpc=... overrides both.
# There a list is written as here, and its brackets may be left out: --set plc.allow=10.0.0.20,10.0.0.21.

# The node's name and data directory.
node:
  # Name in results, logs and status. Empty: the host's name.
  name: ""
  # Directory of the database and the images, created if missing. Use a local disk, never a network share.
  data_dir: "assay-data"

# The shared PostgreSQL database, used instead of SQLite.
record:
  # PostgreSQL database for results, without a password: postgres://assay@db1/assay?sslmode=verify-full.
  # Verified TLS is required beyond loopback. Empty: SQLite in the data directory.
  url: ""
  # File with the password of the database user, read for each new connection. Empty: none.
  password_file: ""
  # How long cameras get the fallback when the database becomes unreachable, until the journal alone confirms
  # frames. A node that stalls for longer stops its stations meanwhile. 0: 2s.
  lease: 0s
  # Size up to which the node's journal retains shipped results. It must reach back to the database's last
  # backup. 0: 4GiB.
  journal_size: 0

# Listen addresses.
listen:
  # host:port for cameras, MES and the command line. Port 0: any free one.
  grpc: "127.0.0.1:7070"
  # Path of an additional Unix socket for gRPC, the fastest transport for cameras on the same host (address
  # unix:///path). A caller without a key has the role camera there. Empty: none.
  socket: ""
  # host:port for the review page, the REST API, /healthz, /readyz and /metrics. Port 0: any free one.
  http: "127.0.0.1:7071"
  # Host names that HTTP clients may use besides localhost and IP addresses: [node1, node1.plant]. Other names
  # get status 421, to prevent DNS rebinding. Empty: none.
  hosts: []
  # Name or address under which cameras and browsers reach this node's ports through NAT, such as a load
  # balancer of Kubernetes. Credentials and failover name it. Other nodes do not use it. Empty: there is no NAT.
  public_host: ""
  # Addresses or networks of the reverse proxies that may name the user, the user's groups and the client's
  # address on the HTTP port: [127.0.0.1, 10.0.1.0/28]. They also need access.proxy.secret_file. Empty: none.
  proxies: []
  # host:port for gossip among nodes, UDP and TCP. Port 0: any free one. Empty: port 7072 on the host of
  # listen.grpc if cluster.key_file or cluster.join is set; otherwise the node runs standalone.
  cluster: ""
  # Serve Go profiles under /debug/pprof/ on the HTTP port, for go tool pprof.
  pprof: false

# Authentication.
access:
  # network: ports that other machines can reach require TLS and a credential, loopback ports do not. always:
  # loopback ports require them too.
  require: "network"
  # File with an admin key, for containers. The key is valid while it is in the file. Create one with openssl
  # rand -base64 32. Empty: none; the node's own user is an admin through control.sock in the data directory.
  admin_key_file: ""
  # Single sign-on through listen.proxies. The plant's sso.groups gives their users roles.
  proxy:
    # File with the secret that the proxy sends in the header X-Proxy-Secret: create one with openssl rand
    # -base64 32. With several lines, each is accepted. An edit needs no restart. Empty: there is no proxy.
    secret_file: ""
    # Header with the user's name. A request of anybody else that has it is refused.
    user_header: "Remote-User"
    # Header with the user's groups. A request of anybody else that has it is refused.
    groups_header: "Remote-Groups"
    # What stands between two groups in that header.
    group_separator: ","
    # Where the page's Log out leads, such as /oauth2/sign_out. Empty: the page offers no logout to the proxy's
    # users.
    logout_url: ""

# The node's certificate. By default the node creates a CA and a certificate in the data directory.
tls:
  # The node's certificate, followed by any intermediates (PEM). Empty: the node creates one for its names, its
  # addresses and listen.hosts.
  cert: ""
  # Its private key.
  key: ""
  # CA certificates that verify the certificates of clients and other nodes. Empty: the node's own CA.
  client_ca: ""
  # Private key of the node's own CA (ECDSA, PEM), for nodes that get it as a read-only secret. It is read at
  # the start. With several keys, the first signs and all are trusted. Empty: certs/ca.pem in the data
  # directory.
  ca_key_file: ""
  # Oldest TLS version that clients may use: 1.3, or 1.2 for Windows Server 2019 and older PLCs. 1.2 is limited
  # to ECDHE with AES-GCM or ChaCha20, and status warns of it.
  min_version: "1.3"

# Limits on client requests.
limits:
  # Largest message of a camera's stream, in bytes (KiB, MiB and GiB are understood). Announced to the camera,
  # which does not send more.
  frame_bytes: 64MiB
  # Maximum pixels per image, checked from its header before decoding.
  frame_pixels: 134217728
  # Frames that one stream may have in flight.
  stream_credits: 8
  # Maximum image bytes in flight over all streams; beyond it the node applies back-pressure to the credentials
  # that hold more than an equal share. Only complete frames count: each stream may buffer up to frame_bytes
  # more.
  in_flight_bytes: 256MiB
  # Streams that one connection may open.
  streams: 1024
  # Calls that one credential may have open, on all connections together. It may have as many again of those
  # that a line waits for, such as camera streams and the interlock. Local callers without a credential count as
  # one.
  credential_streams: 1024
  # Bytes of the requests that one credential may have open, without frames. A further request is refused.
  credential_bytes: 256MiB

# The model repository and the runtime.
models:
  # Folder whose versions the node adds to the plant when it starts: <dir>/<name>/<version>/model.onnx and
  # model.yaml. A version that the plant has already is never replaced. The node does not write there. Empty:
  # none.
  dir: ""
  # Largest model version that may be pushed, all its files together.
  upload_bytes: 512MiB
  # Devices that run models. auto: each model is measured on each usable GPU and on the CPU, and runs on the
  # fastest that passes its golden set. Or a list in order of preference, such as [cuda:0, webgpu, cpu]. cuda
  # and openvino alone mean all their GPUs, and webgpu its best adapter. `assayd devices` lists the devices. The
  # CPU takes over from a device that fails, even if it is not listed.
  providers: [auto]
  # Options of the execution providers, under ONNX Runtime's names. Unknown names and values are refused.
  provider_options:
    # arena_extend_strategy, cudnn_conv_algo_search, cudnn_conv_use_max_workspace, gpu_mem_limit, prefer_nhwc,
    # use_tf32. For example: {use_tf32: 1}.
    cuda: {}
    # enableInt64, preferredLayout, storageBufferCacheMode.
    webgpu: {}
    # num_of_threads, precision.
    openvino: {}
  # Let WebGPU use an adapter that emulates a GPU on the processor, such as lavapipe. It is far slower than the
  # CPU provider, and serves only for tests.
  allow_software_adapters: false
  # Shortest time after which a run on a GPU counts as hung, and the CPU takes over.
  run_timeout: 5s
  # Path of libonnxruntime. Empty: $ASSAY_ONNXRUNTIME_LIB, then beside the program, then the system's loader.
  onnxruntime: ""
  # Models that Triton and KServe clients may run on tensors, as name or name@version: [pcb-pair]. Empty: none.
  serve: []

# The products' settings.
recipes:
  # Directory of recipe files (*.yaml). New recipes and edits in it become revisions for all nodes. Empty: none.
  dir: ""
  # How often the directory is scanned for changes. 0: only at start.
  scan_every: 2s

# Inference threads, queueing and batching.
inference:
  # Native threads that decode or infer at the same time. 0: one for each core that the process may use.
  threads: 0
  # Frames that may wait for a thread; beyond it a frame is answered at once with reason OVERLOADED.
  queue: 1024
  # How long a batch may wait to be filled. 0: no wait; a batch takes the frames already queued.
  max_batch_delay: 0s
  # Time limit for profiling a model when it is first loaded on this machine, to find its fastest configuration.
  # A GPU gets ten times as long. 0: no profiling; one thread per frame, and models.providers auto prefers any
  # GPU.
  measure: 3s

# Admission and recording of frames.
pipeline:
  # Maximum frames being judged or recorded at the same time; beyond it a frame is answered at once with reason
  # OVERLOADED.
  in_flight: 4096
  # The delivery attempt, counted from 1, at which a frame that was never answered is no longer judged (reason
  # POISON).
  poison_attempts: 3
  # Maximum frames per commit.
  commit_group: 256

# Disk space for this node's images, and the bucket.
images:
  # Disk space for images, in bytes. Beyond it PASS images are deleted first, then unreviewed ones, then
  # reviewed ones. 0: only min_free applies.
  budget: 50GiB
  # Free bytes to leave on the data disk for the database. Below it images are deleted, and new ones are not
  # written. 0: none.
  min_free: 512MiB
  # Keep images of simulated frames as if they were real. false: discard them.
  keep_simulated: false
  # S3-compatible bucket that also gets the images of called and undecided parts, and keeps them for
  # retention.image_days: https://s3.plant/bucket/prefix. Empty: none.
  bucket: ""
  # File with the bucket's access key and secret key, one per line. Empty: none.
  bucket_credentials_file: ""

# Modbus TCP and text interfaces for PLCs.
plc:
  # Addresses or networks of the PLCs: [10.0.0.20, 10.0.1.0/28]. Required, because these protocols have no
  # login.
  allow: []
  # The Modbus TCP server.
  modbus:
    # host:port, usually with port 502. Empty: off.
    listen: ""
    # One unit id per station: [{unit: 1, line: line-1, station: station-1}]. Add byte_order: low_first if the
    # PLC keeps the first character of a string in the low byte (default: high_first), and s7_header: true for a
    # Siemens STRING.
    stations: []
  # Lines of text over TCP.
  text:
    # One port per station: [{listen: "10.0.0.5:7080", line: line-1, station: station-1}]. Empty: off.
    stations: []
    # First answer to TRIG: trigger the camera now.
    armed: "ARMED {serial}"
    # Second answer to TRIG. Further placeholders: {code} (the verdict's number), {ok} (OK or NG), {defects}.
    result: "RESULT {serial} {verdict}"
    # Answer to ASK if the part may pass.
    ok: "OK {serial}"
    # Answer to ASK if it may not.
    ng: "NG {serial} {reason}"
    # Answer to an invalid command.
    error: "ERROR {reason}"
    # Appended to each answer.
    line_end: "\r\n"

# Cluster membership.
cluster:
  # Further gossip addresses (listen.cluster) to contact, as host:port; they may include the node itself. Empty:
  # only the nodes that the database lists, which is enough.
  join: []
  # Name of the cluster, the same on every node. Nodes of other clusters are ignored.
  name: "assay"
  # Host, or host:port of the gossip, under which the other nodes and their cameras reach this one. Empty: the
  # host that listen.* name, or else the address from which the node reaches the database, or the machine's
  # private one.
  advertise: ""
  # File with the key that encrypts gossip, the same on every node: create one with openssl rand -base64 32.
  # With several lines, the first key encrypts and all decrypt. Empty: plain text, which is refused unless all
  # nodes are on this machine.
  key_file: ""
  # CA by which nodes whose listen.grpc is plain loopback authenticate each other. The first node creates it,
  # with mode 0600. Empty: assay/local-ca.pem in the user's configuration directory (~/.config).
  local_ca_file: ""

# Logging to standard error.
log:
  # debug, info, warn or error.
  level: "info"
  # text: human-readable lines. json: one object per entry, for log collectors.
  format: "text"

# The sections below are the plant's settings. They are kept in the database, are the same on all nodes, and change
# without a restart. Here they are what this file submits; 'assay settings export' shows those that are in effect.

# How frames are grouped into parts.
parts:
  # What your code readers send for a code that they could not read, besides the usual texts such as NoRead,
  # ERROR and ?. Case and punctuation do not matter. Such a frame has no serial.
  no_read: []
  # How many runs a serial may have at one station within 10 minutes. Beyond that it is treated as a reader's
  # error text: the interlock refuses it, and status warns. 0: any number.
  max_runs: 8
  # How many retests may clear a called defect without a recorded repair. Each must be taken at least 10 s after
  # the run before it. A retest never clears an operator's rejection or a hold. 0: every defect needs a repair
  # or a false call.
  max_retests: 0
  # Stations, each as LINE/STATION, whose serials are the ids of reusable carriers. There each run is a new
  # part, so a bad part passes if it is measured again until an image is good.
  carrier_stations: []
  # Stations, each as LINE/STATION, at which several cameras take the same view on purpose. There a PASS of one
  # camera replaces an earlier FAIL of another.
  shared_stations: []

# Stations at which a PLC or assay hermes announces each part.
arming:
  # Armed stations, each as LINE/STATION, besides those under plc. There a frame without a run id belongs to the
  # armed request, and is UNDETERMINED without one. In a cluster, list those under plc too.
  stations: []
  # How long a request waits for its images after it is armed. Give more than the time from armed to the last
  # image's arrival, and on a moving belt less than the cycle time.
  timeout: 5s
  # How long no image must arrive after a fault, before a request is armed again; after a timeout, that timeout
  # is added. A request that is made meanwhile expires unarmed. The same limits apply as for timeout.
  settle: 1s

# Alarms about stations, disks and consumers.
alarms:
  # The alarms to raise: [{kind: consecutive_defects, count: 5}, {kind: no_frames, line: line-1, for: 2m}].
  # Kinds, with their default limits: consecutive_defects (count 3), repeated_location (count 3, of 10,
  # radius_px 20), late_answers (count 5, of 100), no_frames (for 5m), frozen_camera (count 3), disk_space (days
  # 7), consumer_failing (for 5m). line and station narrow a rule, and disabled: true exempts them. Empty: none.
  rules: []
  # How long the trouble must be over before its alarm is cleared. 0: no delay.
  clear_after: 30s

# Notifications about parts. Files and folders are those of the node that delivers, so name them by full paths.
delivery:
  # Receivers that get a POST for each part: [{name: mes, url: "http://127.0.0.1:9000/parts", secret_file:
  # mes.secret}]. The file holds one secret per line (openssl rand -base64 32); with two lines both sign.
  # ca_file names the CA (PEM) of an https receiver, in place of those of the system. No proxy is used. line,
  # station, lot, work_order, product, recipe and verdicts filter what is sent, and alarms: true adds alarms,
  # here and in the lists below. If the URL holds a token, write it into a file, and name that in url_file in
  # place of url.
  webhooks: []
  # MQTT 5 brokers that get each part and the node's retained status: [{name: plant, url: "mqtts://broker:8883",
  # user: assay, password_file: mqtt.password}]. Further keys: ca_file, allow_plaintext_password, topic
  # (assay/{line}/{station}/part), alarm_topic (assay/{line}/{station}/alarm), status_topic (assay/nodes/{node},
  # or none). See docs/how-to/messages.md.
  mqtt: []
  # AMQP 1.0 brokers that get IPC-CFX UnitsInspected for each part: [{name: factory, url: "amqps://broker:5671",
  # address: /exchanges/cfx, user: assay, password_file: cfx.password}]. Further keys: ca_file,
  # allow_plaintext_password, virtual_host, handle (Assay.{line}.{station}).
  cfx: []
  # Existing folders that get files of parts: [{name: drop, folder: /mnt/mes/aoi, format: csv, per: lot}].
  # format is csv or ndjson, per is lot or hour. quiet is the time from a lot's last event (10m), or from the
  # end of the hour (1m), until the file is written.
  files: []

# Shifts, for the statistics and the line view.
stats:
  # The plant's time zone, such as Asia/Shanghai. Empty: that of the host that is asked, so set it in a cluster.
  time_zone: ""
  # When each shift begins in that zone, as HH:MM on a quarter hour. A shift lasts until the next one. Empty:
  # one shift from midnight.
  shifts: ["06:00", "14:00", "22:00"]

# How long results and images are kept.
retention:
  # Days to keep results, parts and their images. It needs the shared database of record.url. 0: for ever.
  days: 0
  # Days to keep images of PASS frames (recipes say which are kept at all). 0: until images.budget is used.
  pass_image_days: 7
  # Days to keep all other images, also in the bucket. 0: until images.budget is used.
  image_days: 90

# Roles for the users of single sign-on.
sso:
  # The role and the lines of each group: [{group: quality, role: engineer}, {group: l3-operators, role:
  # reviewer, lines: [L3]}]. A user gets the strongest role of their groups, on the lines of the groups that
  # give this role. Empty: no such user has access.
  groups: []
