#!/usr/bin/env bash
# make demo DEMO=NAME. Make has built assay and assayd.
. "$(dirname "$0")/choose.sh"

lab() {
  scripts/build.sh assay-lab
  bin/assay-lab "$@"
}

choice_teach() { # Teach a product from 20 good images, learn from an operator, and compare both versions
  rm -rf build/demo-teach
  bin/assay demo --teach --dir build/demo-teach
}

choice_belt() { # Teach a moving belt from two frames of a video, and give each part of another video one record
  scripts/build.sh assay-video
  rm -rf build/demo-belt
  bin/assay demo --belt --dir build/demo-belt
}

choice_assembly() { # Teach and inspect assemblies at any angle: screws, seal, surface, bore, serial (SEED=2; TEXT_MODEL=FOLDER adds the lot)
  scripts/setup.sh codes
  lab assembly ${SEED:+--seed "$SEED"} ${TEXT_MODEL:+--text-model "$TEXT_MODEL"}
}

choice_cluster() { # Watch a fast node and two slow nodes share one camera, and lose nothing when one is killed
  scripts/setup.sh postgres
  lab cluster
}

choice_mes() { # One line with Hermes, a PLC, MQTT, IPC-CFX, files, a webhook and an alarm
  scripts/setup.sh mqtt
  scripts/setup.sh brokers || echo "The demo goes on without IPC-CFX."
  lab mes
}

choice_opcua() { # An OPC UA client selects a product, and requests good, bad and unseen boards
  make -s opcua
  scripts/opcua-clients.sh demo
}

choose DEMO "$1"
