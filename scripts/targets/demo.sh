#!/usr/bin/env bash
# make demo DEMO=NAME. Make has built the programs.
. "$(dirname "$0")/choose.sh"

choice_teach() { # Teach a product from 20 good images, learn from an operator, and compare both versions
  rm -rf build/demo-teach
  bin/assay demo --teach --dir build/demo-teach
}

choice_assembly() { # Teach and inspect assemblies at any angle: screws, seal, surface and serial (SEED=2 draws others)
  scripts/setup.sh codes
  bin/assay-lab assembly ${SEED:+--seed "$SEED"}
}

choice_release() { # A draft is refused, a better one released; an escape is contained; the audit log shows each step
  bin/assay-lab release
}

choice_cluster() { # Nodes share one camera and a new product, and survive two kills
  scripts/setup.sh postgres
  bin/assay-lab cluster
}

choice_hermes() { # Six boards in an SMT line with Hermes: bad ones are diverted, even when the node is killed
  bin/assay-lab hermes
}

choice_mes() { # One line with Hermes, a PLC, MQTT, IPC-CFX, files, a webhook and an alarm
  scripts/setup.sh mqtt
  scripts/setup.sh brokers || echo "The demo goes on without IPC-CFX."
  bin/assay-lab mes
}

choice_opcua() { # An OPC UA client selects a product, and requests good, bad and unseen boards
  make -s opcua
  scripts/opcua-clients.sh demo
}

choose DEMO "$1"
