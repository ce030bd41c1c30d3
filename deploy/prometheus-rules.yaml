# Alerts for Penstock. List this file under rule_files in prometheus.yml, and adapt the limits to your streams.
groups:
  - name: penstock
    rules:
      - alert: PenstockStreamLost
        expr: penstock_stream_lost == 1
        for: 1m  # a reconnect or an automatic restart takes less
        labels: {severity: critical}
        annotations:
          summary: The program of the stream {{ $labels.stream }} has vanished. Restart it, or run penstock dismiss.

      - alert: PenstockStreamFailed
        expr: penstock_stream_failed == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The stream {{ $labels.stream }} has ended with an error. penstock status shows it.

      - alert: PenstockStreamIncomplete
        expr: penstock_stream_incomplete == 1
        labels: {severity: critical}
        annotations:
          summary: The stream {{ $labels.stream }} has finished, but has lost many elements. penstock status says why.

      # Each restart ends the alerts above.
      - alert: PenstockStreamsKeepDying
        expr: sum without (state) (increase(penstock_streams_ended_total{state=~"lost|failed"}[15m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Streams have been lost or have failed again and again for 30 minutes. penstock streams lists them.

      # A scheduler forgets all streams when it restarts. So this remembers for a day when each stream was last seen, unless
      # the scheduler that runs now has seen its end.
      - record: penstock:stream_last_seen:timestamp
        expr: |
          max by (job, stream) (timestamp(penstock_stream_elements_total))
            or (penstock:stream_last_seen:timestamp > time() - 86400
              unless penstock:stream_last_seen:timestamp
                >= on (job) group_left max by (job) (timestamp(penstock_uptime_seconds) - penstock_uptime_seconds))

      - alert: PenstockStreamMissingAfterRestart
        expr: |
          penstock:stream_last_seen:timestamp
            < on (job) group_left max by (job) (timestamp(penstock_uptime_seconds) - penstock_uptime_seconds)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The stream {{ $labels.stream }} has not come back since the scheduler restarted.

      - alert: PenstockSchedulerDown
        expr: up == 0 and on (job, instance) last_over_time(penstock_uptime_seconds[1d])
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Prometheus cannot reach {{ $labels.instance }}, so no other alert of Penstock can fire.

      - alert: PenstockStreamUnhealthy
        expr: penstock_stream_unhealthy == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The stream {{ $labels.stream }} loses many elements, or its watermark is in the future. penstock status says why.

      # Without the label verdict, so that another reason does not start the 10 minutes again.
      - alert: PenstockStreamHeldUp
        expr: max without (verdict) (penstock_stream_held_up) == 1 unless penstock_stream_unhealthy == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The stream {{ $labels.stream }} is held up. penstock status says why.

      - alert: PenstockSourceFallsBehind
        expr: |
          (penstock_source_lag_messages > 1000 and deriv(penstock_source_lag_messages[5m]) > 0)
            or (penstock_source_lag_bytes > 1048576 and deriv(penstock_source_lag_bytes[5m]) > 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The unread input of {{ $labels.node }} in the stream {{ $labels.stream }} keeps growing.

      # The delay of a stream that catches up on old events shrinks.
      - alert: PenstockWatermarkFallsBehind
        expr: penstock_stream_watermark_behind_seconds > 900 and deriv(penstock_stream_watermark_behind_seconds[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The watermark of the stream {{ $labels.stream }} is more than 15 minutes behind, and falls further behind.

      - alert: PenstockSnapshotsStuck
        expr: penstock_stream_snapshot_stuck == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The stream {{ $labels.stream }} saves no snapshots. penstock status says why.

      - alert: PenstockShardVacant
        expr: penstock_shards_vacant > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No instance runs a shard of {{ $labels.name }}. Start more instances.

      - alert: PenstockWorkerBroken
        expr: penstock_broken_workers > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A worker fails tasks that succeed elsewhere. penstock status names it.

      - alert: PenstockCertificateExpires
        expr: penstock_certificates_expiring > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A certificate must be renewed. penstock status names it.
