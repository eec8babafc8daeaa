# Unit tests for promtool, of causes that need a GPU or a shared database.
rule_files: [../../../deploy/prometheus/alerts.yaml]
tests:
  - name: faults of both kinds add up, for each device, and are forgotten after an hour
    interval: 1m
    input_series:
      - series: assay_device_faults_total{job="assay", instance="n1", device="cuda:0", kind="lost"}
        values: 0x9 1x9 2x100
      - series: assay_device_faults_total{job="assay", instance="n1", device="cuda:0", kind="hung"}
        values: 0x29 1x90
      - series: assay_device_faults_total{job="assay", instance="n1", device="cuda:1", kind="lost"}
        values: 0x9 1x110
    alert_rule_test:
      - {alertname: AssayDeviceFlapping, eval_time: 25m, exp_alerts: []}
      - alertname: AssayDeviceFlapping
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: assay, instance: n1, device: "cuda:0"}
            exp_annotations:
              summary: n1 lost device cuda:0 three times in an hour
              description: Check the card's cooling, power and driver, and the kernel's log.
      - {alertname: AssayDeviceFlapping, eval_time: 75m, exp_alerts: []}

  - name: a short loss raises nothing, and one that lasts does
    interval: 15s
    input_series:
      - series: assay_device_up{job="assay", instance="n1", device="cpu", name="EPYC"}
        values: 1x60
      - series: assay_device_up{job="assay", instance="n1", device="cuda:0", name="A2000"}
        values: 1x3 0x1 1x13 0x40
      - series: assay_model_device_fallback{job="assay", instance="n1", device="cuda:0", model="m", version="1"}
        values: 0x3 1x1 0x13 1x40
    alert_rule_test:
      - {alertname: AssayDeviceDown, eval_time: 1m15s, exp_alerts: []}
      - {alertname: AssayModelOffDevice, eval_time: 7m, exp_alerts: []}
      - alertname: AssayDeviceDown
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: assay, instance: n1, device: "cuda:0", name: A2000}
            exp_annotations:
              summary: n1 cannot use device cuda:0
              description: The node goes on with less capacity. `assay status` gives the reason.
      - alertname: AssayModelOffDevice
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: assay, instance: n1, device: "cuda:0", model: m, version: "1"}
            exp_annotations:
              summary: n1 cannot run m on cuda:0
              description: Another device runs it, perhaps more slowly. `assay models` gives the reason.

  - name: a restart of the database raises nothing, and an outage does, once for all stations
    interval: 15s
    input_series:
      - series: assay_store_journal_backlog_seconds{job="assay", instance="n1"}
        values: 0 0.01 4 0 0 10+15x8 0x8
      - series: assay_store_stations_in_doubt{job="assay", instance="n2"}
        values: 0 0 6 0 0 2x8 0x8
      - series: assay_store_stations_in_doubt{job="assay", instance="n3"}
        values: 0 0 6 0 0 2x8 0x8
    alert_rule_test:
      - {alertname: AssayJournalBacklog, eval_time: 1m, exp_alerts: []}
      - {alertname: AssayStationsInDoubt, eval_time: 1m, exp_alerts: []}
      - alertname: AssayJournalBacklog
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: assay, instance: n1}
            exp_annotations:
              summary: n1 has results that the shared database lacks
              description: Its disk holds the only copy. `assay status` gives the reason.
      - alertname: AssayStationsInDoubt
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: assay}
            exp_annotations:
              summary: no part passes at 2 stations
              description: The interlock waits for a node. `assay cluster` names it, and the remedy.
      - {alertname: AssayJournalBacklog, eval_time: 5m, exp_alerts: []}
      - {alertname: AssayStationsInDoubt, eval_time: 5m, exp_alerts: []}
