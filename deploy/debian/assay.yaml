# The node's configuration. `assayd config` describes every setting. After a change: systemctl restart assayd
# The plant's settings, such as parts and retention, need no restart: see `assay settings --help`.

node:
  data_dir: /var/lib/assay

listen:
  # Use 0.0.0.0 to admit cameras and browsers of other machines.
  grpc: 127.0.0.1:7070
  http: 127.0.0.1:7071

access:
  # Users of this machine need a credential too.
  require: always

recipes:
  dir: /etc/assay/recipes
