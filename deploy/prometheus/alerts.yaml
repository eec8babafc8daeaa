# The alerts of docs/how-to/operations.md. `make test SUITE=dashboard` makes the cause of each, or replays its series.
# increase() misses a counter that first appears above zero. The clauses with "unless" catch that.
groups:
  - name: assay
    rules:
      - alert: AssayNodeDown
        expr: up{job=~"assay.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          description: "Check the node, the network, and whether the monitor key has expired."
      - alert: AssayNodeNotReady
        expr: assay_ready == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot inspect and record"
          description: "`assay status` gives the reason."
      - alert: AssayRecipeNotReady
        expr: assay_recipe_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot judge recipe {{ $labels.recipe }}"
          description: "`assay recipes` gives the reason."
      - alert: AssayDeadlineMisses
        expr: increase(assay_pipeline_deadline_misses_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} answers after the deadline"
          description: "Cameras fall back by themselves. Look for other load on the machine."
      - alert: AssayFallbacks
        expr: >-
          sum by (job, instance) (rate(assay_pipeline_frames_total{source="fallback", simulated="false"}[4m]))
          / sum by (job, instance) (rate(assay_pipeline_frames_total{simulated="false"}[4m])) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gives the fallback to more than 1 % of frames"
          description: "The budget is too short, or the node too slow."
      - alert: AssayCommitErrors
        expr: >-
          increase(assay_store_commit_errors_total[15m]) > 0
          or (assay_store_commit_errors_total > 0 unless last_over_time(assay_store_commit_errors_total[1h] offset 15m))
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} fails to record results"
          description: "Check the disk and the database."
      - alert: AssayImagesLost
        expr: >-
          increase(assay_images_found_lost_total[15m]) > 0
          or (assay_images_found_lost_total > 0 unless last_over_time(assay_images_found_lost_total[1h] offset 15m))
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} misses image files"
          description: "Check the disk, and who else deletes files there."
      - alert: AssayPoisonFrames
        expr: increase(assay_pipeline_poison_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses frames that were never answered"
          description: "Keep the images. They may be crashing the node."
      - alert: AssayModelSlow
        expr: assay_plan_drift_ratio > 1.2
        for: 8m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs {{ $labels.model }} slower than profiled"
          description: "Look for other load, or a throttled processor."
      - alert: AssayDeviceDown
        expr: assay_device_up == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use device {{ $labels.device }}"
          description: "The node goes on with less capacity. `assay status` gives the reason."
      - alert: AssayDeviceFlapping
        expr: sum by (job, instance, device) (increase(assay_device_faults_total[1h])) >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lost device {{ $labels.device }} three times in an hour"
          description: "Check the card's cooling, power and driver, and the kernel's log."
      - alert: AssayModelOffDevice
        expr: assay_model_device_fallback == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot run {{ $labels.model }} on {{ $labels.device }}"
          description: "Another device runs it, perhaps more slowly. `assay models` gives the reason."
      - alert: AssayPixelsSkipped
        expr: >-
          increase(assay_pixels_skipped_total[15m]) > 0
          or (assay_pixels_skipped_total > 0 unless last_over_time(assay_pixels_skipped_total[1h] offset 15m))
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not show {{ $labels.model }} every pixel"
          description: "`assay models` says what to do."
      - alert: AssayDiskFillingUp
        expr: assay_disk_days_left < 14
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has space for less than 14 days"
          description: "Old images will be deleted early. Raise `images.budget`, or get a larger disk."
      - alert: AssayJournalBacklog
        expr: assay_store_journal_backlog_seconds > 30
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has results that the shared database lacks"
          description: "Its disk holds the only copy. `assay status` gives the reason."
      - alert: AssayStationsInDoubt
        expr: max by (job) (assay_store_stations_in_doubt) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "no part passes at {{ $value }} stations"
          description: "The interlock waits for a node. `assay cluster` names it, and the remedy."
