# Starts a node for a shell script. Source this file.
# shellcheck shell=bash

# start_node DATA_DIR LOG COMMAND... runs the command, which must be an assayd with that data directory, and returns
# when the node listens. It sets node_pid, node_grpc and node_http. If the node ends first, it shows the log and fails.
start_node() {
  local addresses=$1/addresses.json log=$2
  rm -f "$addresses" # a node that was killed has left its own behind
  "${@:3}" >>"$log" 2>&1 </dev/null &
  node_pid=$!
  until [ -f "$addresses" ]; do
    if ! kill -0 "$node_pid" 2>/dev/null; then
      echo "The node ended before it listened. This is the end of $log:" >&2
      tail -n 20 "$log" >&2
      return 1
    fi
    sleep 0.1
  done
  # shellcheck disable=SC2034 # for the script that sources this file
  read -r node_grpc node_http < <(sed -nE 's/^ *"(grpc|http)": "(.*)",?$/\2/p' "$addresses" | xargs)
}
