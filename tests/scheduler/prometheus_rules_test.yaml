# Tests deploy/prometheus-rules.yaml with `promtool test rules`. Each check lists all alerts that fire at its time.
rule_files: [../../deploy/prometheus-rules.yaml]
evaluation_interval: 1m
tests:
  - name: an alert names its stream
    interval: 1m
    input_series:
      - {series: 'penstock_stream_lost{client="shop", stream="orders"}', values: 1x5}
    alert_rule_test:
      - alertname: PenstockStreamLost
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, client: shop, stream: orders}
            exp_annotations:
              summary: The program of the stream orders has vanished. Restart it, or run penstock dismiss.

  - name: a lost stream alerts until it is back, but a reconnect does not
    interval: 1m
    input_series:
      - {series: 'penstock_stream_lost{stream="orders"}', values: 1x4 stale}
      - {series: 'penstock_stream_lost{stream="reconnects"}', values: _ 1 stale}
    promql_expr_test:
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="PenstockStreamLost", stream="orders"}', value: 1}
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: []

  - name: a failed stream alerts
    interval: 1m
    input_series:
      - {series: 'penstock_stream_failed{stream="orders"}', values: 1x4}
    promql_expr_test:
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="PenstockStreamFailed", stream="orders"}', value: 1}

  - name: repeated deaths alert, but a single one and finished streams do not
    interval: 1m
    input_series:
      - {series: 'penstock_streams_ended_total{job="a", state="lost"}', values: 0+1x40}
      - {series: 'penstock_streams_ended_total{job="b", state="lost"}', values: 0 1x40}
      - {series: 'penstock_streams_ended_total{job="b", state="finished"}', values: 0+9x40}
    promql_expr_test:
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="PenstockStreamsKeepDying"}', value: 1}

  - name: a stream that is missing alerts only after a restart of its scheduler
    interval: 1m
    input_series:
      - {series: 'penstock_uptime_seconds{job="a"}', values: 9000+60x19 0+60x20}
      - {series: 'penstock_stream_elements_total{job="a", stream="orders"}', values: 5x19 stale}
      - {series: 'penstock_stream_elements_total{job="a", stream="back"}', values: 5x40}
      - {series: 'penstock_uptime_seconds{job="b"}', values: 9000+60x40}
      - {series: 'penstock_stream_elements_total{job="b", stream="finishes"}', values: 5x19 stale}
    promql_expr_test:
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 19m
        exp_samples: []
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="PenstockStreamMissingAfterRestart", stream="orders"}', value: 1}

  - name: a stream alerts after a long outage until it is back, but not if it had finished before
    interval: 1m
    input_series:
      - {series: 'penstock_uptime_seconds{job="a"}', values: 9000+60x9 stale _x59 0+60x130}
      - {series: 'penstock_stream_elements_total{job="a", stream="orders"}', values: 5x9 stale _x169 5x20}
      - {series: 'penstock_stream_elements_total{job="a", stream="finishes"}', values: 5x7 stale}
    promql_expr_test:
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 75m
        exp_samples:
          - {labels: '{alertname="PenstockStreamMissingAfterRestart", stream="orders"}', value: 1}
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 175m
        exp_samples:
          - {labels: '{alertname="PenstockStreamMissingAfterRestart", stream="orders"}', value: 1}
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 185m
        exp_samples: []

  - name: a scheduler that is down alerts, but another target does not
    interval: 1m
    input_series:
      - {series: 'up{job="a", instance="s"}', values: 1 1 0x20}
      - {series: 'penstock_uptime_seconds{job="a", instance="s"}', values: 9000 9060 stale}
      - {series: 'up{job="other", instance="x"}', values: 0x20}
    promql_expr_test:
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: []
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="PenstockSchedulerDown"}', value: 1}

  - name: a stream alerts that is held up for changing reasons
    interval: 1m
    input_series:
      - {series: 'penstock_stream_held_up{stream="orders", verdict="stalled"}', values: 1x5 stale}
      - {series: 'penstock_stream_held_up{stream="orders", verdict="no workers"}', values: _x6 1x10}
      - {series: 'penstock_stream_held_up{stream="fine", verdict="keeps up"}', values: 0x20}
    promql_expr_test:
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="PenstockStreamHeldUp", stream="orders"}', value: 1}

  - name: a stream that keeps losing elements has one alert, and so has an incomplete job
    interval: 1m
    input_series:
      - {series: 'penstock_stream_unhealthy{stream="orders"}', values: 1x20}
      - {series: 'penstock_stream_held_up{stream="orders", verdict="drops late elements"}', values: 1x20}
      - {series: 'penstock_stream_unhealthy{stream="recovers"}', values: 0 0 1 1 0x16}
      - {series: 'penstock_stream_incomplete{stream="job"}', values: 1x5 stale}
    promql_expr_test:
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="PenstockStreamUnhealthy", stream="orders"}', value: 1}
          - {labels: '{alertname="PenstockStreamIncomplete", stream="job"}', value: 1}
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="PenstockStreamUnhealthy", stream="orders"}', value: 1}

  - name: only a large lag that grows alerts
    interval: 1m
    input_series:
      - {series: 'penstock_source_lag_messages{stream="orders"}', values: 2000+100x20}
      - {series: 'penstock_source_lag_messages{stream="small"}', values: 0+10x20}
      - {series: 'penstock_source_lag_messages{stream="shrinks"}', values: 90000-100x20}
      - {series: 'penstock_source_lag_bytes{stream="file"}', values: 2000000+100x20}
      - {series: 'penstock_source_lag_bytes{stream="steady"}', values: 2000000x20}
    promql_expr_test:
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="PenstockSourceFallsBehind", stream="orders"}', value: 1}
          - {labels: '{alertname="PenstockSourceFallsBehind", stream="file"}', value: 1}

  - name: a watermark that stands still alerts, but one that catches up does not
    interval: 1m
    input_series:
      - {series: 'penstock_stream_watermark_behind_seconds{stream="orders"}', values: 5+60x40}
      - {series: 'penstock_stream_watermark_behind_seconds{stream="replay"}', values: 90000-600x40}
    promql_expr_test:
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="PenstockWatermarkFallsBehind", stream="orders"}', value: 1}

  - name: stuck snapshots alert
    interval: 1m
    input_series:
      - {series: 'penstock_stream_snapshot_stuck{stream="orders"}', values: 0 1x10}
      - {series: 'penstock_stream_snapshot_stuck{stream="fine"}', values: 0x10}
    promql_expr_test:
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="PenstockSnapshotsStuck", stream="orders"}', value: 1}

  - name: a shard that stays vacant alerts
    interval: 1m
    input_series:
      - {series: 'penstock_shards_vacant{name="billing"}', values: 0 1x10}
      - {series: 'penstock_shards_vacant{name="taken over"}', values: 0x3 1 0x5}
    promql_expr_test:
      - expr: count by (alertname, name) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="PenstockShardVacant", name="billing"}', value: 1}

  - name: a worker that stays broken alerts
    interval: 1m
    input_series:
      - {series: 'penstock_broken_workers', values: 0 1x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="PenstockWorkerBroken"}', value: 1}

  - name: a certificate that expires alerts
    interval: 1m
    input_series:
      - {series: 'penstock_certificates_expiring', values: 0x9 1x10}
    promql_expr_test:
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname, stream) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="PenstockCertificateExpires"}', value: 1}
