# The node's configuration. `assayd config` describes every setting. After a change: systemctl restart assayd
# The plant's settings, such as parts and retention, need no restart: see `assay settings --help`.

node:
  data_dir: /var/lib/assay

# The node listens on 127.0.0.1, or on all addresses once it is in a cluster. To admit other machines without one:
# listen:
#   grpc: 0.0.0.0:7070
#   http: 0.0.0.0:7071

access:
  # Users of this machine need a credential too.
  require: always

recipes:
  dir: /etc/assay/recipes
