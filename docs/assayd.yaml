# The effective configuration of assayd. Every key may be left out.
# The environment overrides it: ASSAYD_LISTEN__GRPC is listen.grpc; --set listen.grpc=... overrides both.

# Who this node is and where it keeps what it records.
node:
  # Name in results, logs and status. Empty: the host's name.
  name: ""
  # Directory of the database and the images, made when missing. A local disk, never a network share.
  data_dir: "assay-data"

# The PostgreSQL database that takes the place of SQLite.
record:
  # PostgreSQL database for results, without a password: postgres://assay@db1/assay?sslmode=verify-full.
  # Verified TLS is required beyond loopback. Empty: SQLite in the data directory.
  url: ""
  # File with the password of the database user, read for each new connection. Empty: none.
  password_file: ""
  # For how long cameras get the fallback when the database goes away, until the journal alone confirms frames.
  # A node that stalls for longer stops its stations meanwhile. 0: 2s.
  lease: 0s
  # Up to which size the node's journal keeps results that it has shipped. It must reach back to the database's
  # last backup. 0: 4GiB.
  journal_size: 0

# Where it listens.
listen:
  # host:port for cameras, MES and the command line. Port 0: any free one.
  grpc: "127.0.0.1:7070"
  # Path of a Unix socket on which gRPC is served too: the cheapest way for cameras on the same host (address
  # unix:///path). Empty: none.
  socket: ""
  # host:port for /healthz, /readyz, /metrics and images. Port 0: any free one.
  http: "127.0.0.1:7071"
  # Names beside localhost by which the HTTP side may be asked for, separated by commas: node1, node1.plant. A
  # request for another name is refused (421), because a web page could let its own name point to this node; one
  # for an address is served. Empty: none.
  hosts: ""
  # host:port for gossip among nodes, UDP and TCP. Port 0: any free one. Empty: port 7072 on the host of
  # listen.grpc where cluster.join names somebody, else none: the node is alone.
  cluster: ""
  # Serve Go's profiles of the running node under /debug/pprof/ of the HTTP side (go tool pprof reads them).
  # false: not.
  pprof: false

# Who has to prove who he is.
access:
  # network: who calls from another machine needs TLS and a credential, and who is on this one needs none;
  # always: loopback asks for them too.
  require: "network"
  # File with a key that is an admin's for as long as it stands there: for containers, which nobody logs in to.
  # openssl rand -base64 32 writes one. Empty: none; the node's own user is an admin through control.sock in the
  # data directory.
  admin_key_file: ""

# The node's certificate. Without one of your own it makes one, and a CA, in the data directory.
tls:
  # Certificate of the node, followed by those between it and the CA. Empty: the node makes one, for its names,
  # its addresses and listen.hosts.
  cert: ""
  # Its private key.
  key: ""
  # CA certificates by which callers may prove who they are, and other nodes do. Empty: the node's own CA.
  client_ca: ""
  # Oldest TLS version that clients may use: 1.3, or 1.2 for Windows Server 2019 and older PLCs. 1.2 is limited
  # to ECDHE with AES-GCM or ChaCha20, and status warns of it.
  min_version: "1.3"

# What one client, and all of them together, may ask for.
limits:
  # Largest message of a camera's stream, in bytes (KiB, MiB and GiB are understood). Announced to the camera,
  # which does not send more.
  frame_bytes: 64MiB
  # Most pixels of one image, checked from its header before decoding.
  frame_pixels: 134217728
  # Frames that one stream may have in flight.
  stream_credits: 8
  # Image bytes in flight over all streams; beyond it reading waits and cameras feel back-pressure. A frame
  # counts from when it is whole: each stream may hold up to frame_bytes more of one that is still arriving.
  in_flight_bytes: 256MiB
  # Streams that one connection may open.
  streams: 1024

# The model repository and what runs it.
models:
  # Model repository: <dir>/<name>/<version>/model.onnx and model.yaml. Looked at before the models that ship
  # inside the program. What is pushed is kept here. Empty: models in the data directory.
  dir: ""
  # Largest model version that may be pushed, all its files together.
  upload_bytes: 512MiB
  # What to do when a model's execution provider (cuda, tensorrt, openvino) cannot be used here: fallback takes
  # the next one, at last the CPU, and warns; refuse leaves the model out.
  on_missing_provider: "fallback"
  # Path of libonnxruntime. Empty: $ASSAY_ONNXRUNTIME_LIB, then beside the program, then the system's loader.
  onnxruntime: ""

# The products' settings.
recipes:
  # Directory of recipe files (*.yaml). Empty: none.
  dir: ""
  # How often the directory is looked at for changes. 0: only at start.
  scan_every: 2s

# How frames are judged on this node.
inference:
  # Native threads that decode or infer at the same time. 0: one for each core that the process may use.
  threads: 0
  # Frames that may wait for a thread; beyond it a frame is answered at once with reason OVERLOADED.
  queue: 1024
  # How long a batch may wait to be filled. 0: never, a batch is what is queued.
  max_batch_delay: 0s
  # How long a model that was not measured on this machine yet may be measured when it is loaded, so that it
  # runs in the way that is fastest here. 0: it is not, and runs by one thread a frame.
  measure: 3s

# How answers are kept in time and recorded.
custody:
  # Frames that may be at the desk at the same time; beyond it a frame is answered at once with reason
  # OVERLOADED.
  in_flight: 4096
  # The delivery, counted from 1, from which on a frame that never got an answer is not judged any more (reason
  # POISON).
  poison_attempts: 3
  # Most frames recorded by one commit.
  commit_group: 256

# Which images are kept, and for how long.
images:
  # Bytes that images may take. Beyond it PASS images go first, then reviewed ones, last what nobody has
  # reviewed. 0: no limit but min_free.
  budget: 50GiB
  # Free bytes to leave on the data disk for the database. Below it images go, and new ones are not written. 0:
  # none.
  min_free: 512MiB
  # Days to keep images of PASS frames (recipes say which are kept at all). 0: until the budget is used.
  pass_days: 7
  # Days to keep all other images. 0: until the budget is used.
  days: 90
  # Keep images of simulated frames as if they were real. false: none of them.
  keep_simulated: false
  # S3-compatible bucket that also gets the images of called and undecided parts, and keeps them for
  # images.days: https://s3.plant/bucket/prefix. Empty: none.
  bucket: ""
  # File with the bucket's access key and secret key, one a line. Empty: none.
  bucket_credentials_file: ""

# How long results are kept.
retention:
  # Days to keep results, parts and their images in the database of record.url. The shortest setting of all
  # nodes applies. 0: for ever.
  days: 0

# How frames become parts.
parts:
  # What your code readers send for a code that they could not read, besides the usual words such as NoRead,
  # ERROR and ?. Case and punctuation do not matter. Such a frame has no serial.
  no_read: []
  # How many runs a serial may have at one station within 10 minutes. Beyond that it is taken for a reader's
  # error text: the interlock refuses it, and status warns. 0: any number.
  max_runs: 8
  # Stations, each as LINE/STATION, at which several cameras take the same view on purpose. There a PASS of one
  # camera replaces an earlier FAIL of another.
  shared_stations: []

# Who is told of parts.
delivery:
  # Who is told of each part by POST: [{name: mes, url: "http://127.0.0.1:9000/parts", secret_file:
  # mes.secret}]. The file holds one secret a line (openssl rand -base64 32); with two lines both sign. ca_file
  # names the CA (PEM) of an https receiver, in place of those of the system. No proxy is used. line, station,
  # lot, work_order, product, recipe and verdicts limit what is sent.
  webhooks: []

# The other nodes that judge together with this one.
cluster:
  # host:port of the nodes' gossip (listen.cluster), the same list on every node: the node's own address may
  # stand in it. Empty: it looks for nobody, and others may still find it.
  join: []
  # Name of the cluster, the same on every node. Nodes of another one on the same network are not listened to.
  name: "assay"
  # Host, or host:port of the gossip, under which the other nodes and their cameras reach this one. Empty: the
  # host that listen.* name, or the machine's private address.
  advertise: ""
  # File with the key that encrypts gossip, the same on every node: openssl rand -base64 32 writes one. Several
  # lines: the first encrypts, each is understood. Empty: plain text, which is refused unless all nodes are on
  # this machine.
  key_file: ""
  # CA by which nodes whose listen.grpc is plain loopback authenticate each other. The first node creates it,
  # with mode 0600. Empty: assay/local-ca.pem in the user's configuration directory (~/.config).
  local_ca_file: ""

# What is written to standard error.
log:
  # debug, info, warn or error.
  level: "info"
  # text: one line for people; json: one object an entry, for collectors.
  format: "text"
