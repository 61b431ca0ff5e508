# Cases for promtool test rules.
rule_files: [../../../monitoring/alerts.yml]
tests:
  - name: a limit raises one alert, also a disk that other files fill
    interval: 1m
    input_series:
      - series: hopwire_limit_near{instance="a", limit="connections", subject="in"}
        values: 1x15
      - series: hopwire_limit_reached{instance="a", limit="connections", subject="in"}
        values: 0x7 1x7
      - series: hopwire_limit_near{instance="a", limit="storeDisk"}
        values: 1x15
      - series: hopwire_limit_used{instance="a", limit="storeDisk"}
        values: 990x15
      - series: hopwire_limit_capacity{instance="a", limit="storeDisk"}
        values: 1000x15
    alert_rule_test:
      - {alertname: HopwireLimitReached, eval_time: 6m}
      - {alertname: HopwireLimitNear, eval_time: 11m}
      - alertname: HopwireLimitNear
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, limit: connections, subject: in}
            exp_annotations:
              summary: a is near its limit of connections
              description: hopwire explain names the largest user and the fix.
      - alertname: HopwireLimitReached
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, limit: connections, subject: in}
            exp_annotations:
              summary: a has reached its limit of connections
              description: hopwire explain names the largest user and the fix.
      - alertname: HopwireStoreNearlyFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: The store of a has 99% of its space
              description: Producers are blocked when storeUsage or the disk is full. hopwire explain says how soon.

  - name: only an old backlog behind slow consumers raises HopwireConsumersTooSlow
    interval: 1m
    input_series:
      - series: hopwire_queue_oldest_message_seconds{instance="a", destination="slow"}
        values: 0+60x10 0x5
      - series: hopwire_queue_waiting{instance="a", destination="slow", reason="CONSUMERS_TOO_SLOW"}
        values: 1x10 stale
      - series: hopwire_queue_waiting{instance="a", destination="slow", reason="WINDOW_FULL"}
        values: 1x10 stale
      # The consumers are never more than half a minute behind.
      - series: hopwire_queue_oldest_message_seconds{instance="a", destination="busy"}
        values: 30x15
      - series: hopwire_queue_waiting{instance="a", destination="busy", reason="CONSUMERS_TOO_SLOW"}
        values: 1x15
      # The same queue waits on another broker, for another reason.
      - series: hopwire_queue_oldest_message_seconds{instance="b", destination="slow"}
        values: 0+60x15
      - series: hopwire_queue_waiting{instance="b", destination="slow", reason="NO_CONSUMER"}
        values: 1x15
    alert_rule_test:
      - {alertname: HopwireConsumersTooSlow, eval_time: 6m}
      - alertname: HopwireConsumersTooSlow
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, destination: slow}
            exp_annotations:
              summary: Messages in queue slow on a wait 7m 0s for slow consumers
              description: hopwire explain slow gives the rates, the slow consumer and the fix.
      - {alertname: HopwireConsumersTooSlow, eval_time: 11m}

  - name: a queue whose consumers work is not stuck
    interval: 1m
    input_series:
      - {series: 'activemq_queue_queue_size{instance="a", destination="slow"}', values: 3000-1x15}
      - {series: 'activemq_queue_dequeue_count{instance="a", destination="slow"}', values: 0+1x15}
      - {series: 'activemq_queue_queue_size{instance="a", destination="hung"}', values: 3000x15}
      - {series: 'activemq_queue_dequeue_count{instance="a", destination="hung"}', values: 7x15}
    alert_rule_test:
      - alertname: HopwireQueueStuck
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, destination: hung}
            exp_annotations:
              summary: Nothing leaves queue hung on a
              description: hopwire explain hung gives the cause and the fix.

  - name: a fault in a group raises one alert, from the master's view
    interval: 1m
    input_series:
      - {series: 'hopwire_slave{instance="a"}', values: 0x20}
      - {series: 'hopwire_slave{instance="b"}', values: 1x20}
      # Member c is down, and so also behind. Member b runs, but lags.
      - {series: 'hopwire_member_ok{instance="a", member="b"}', values: 1x20}
      - {series: 'hopwire_member_ok{instance="a", member="c"}', values: 0x20}
      - {series: 'hopwire_member_ok{instance="b", member="b"}', values: 1x20}
      - {series: 'hopwire_member_ok{instance="b", member="c"}', values: 0x20}
      - {series: 'hopwire_member_lag_writes{instance="a", member="b"}', values: 6000x20}
      - {series: 'hopwire_member_lag_writes{instance="a", member="c"}', values: 9000x20}
      - {series: 'hopwire_member_lag_writes{instance="b", member="b"}', values: 6000x20}
      - {series: 'hopwire_group_spare_voters{instance="a"}', values: 0x20}
      - {series: 'hopwire_group_spare_voters{instance="b"}', values: 0x20}
      - {series: 'hopwire_group_faulty_links{instance="a"}', values: 1x20}
      - {series: 'hopwire_group_faulty_links{instance="b"}', values: 1x20}
    alert_rule_test:
      - {alertname: HopwireMemberLinkFaulty, eval_time: 4m}
      - alertname: HopwireMemberLinkFaulty
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: The group of a has a faulty link between members
              description: It is cut, drops packets or keeps breaking. hopwire members names its ends.
      - {alertname: HopwireMemberDown, eval_time: 4m}
      - alertname: HopwireMemberDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, member: c}
            exp_annotations:
              summary: Member c keeps no copy of the store of a
              description: It is unreachable, full, damaged or still copying. hopwire members says which.
      - alertname: HopwireMemberLags
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, member: b}
            exp_annotations:
              summary: Member b is 6000 writes behind a
              description: Its disk or its network is slower than the master's.
      - {alertname: HopwireNoSpareVoter, eval_time: 14m}
      - alertname: HopwireNoSpareVoter
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: The group of a stops if one more voter fails
              description: Bring the missing members back, or replace them. hopwire members lists them.

  - name: an election raises no alert, but a lost majority does
    interval: 1m
    input_series:
      - {series: 'hopwire_group_has_master{instance="a"}', values: 1 0 1 0 0}
    alert_rule_test:
      - {alertname: HopwireNoMaster, eval_time: 1m}
      - {alertname: HopwireNoMaster, eval_time: 3m}
      - alertname: HopwireNoMaster
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: a knows of no master in its group
              description: Without a majority nothing is confirmed. hopwire members shows who is missing.

  - name: each reason of a finding has its own alert, and a notice has none
    interval: 1m
    input_series:
      - {series: 'hopwire_findings_by_reason{instance="a", severity="warning", reason="DENIED"}', values: 1x20}
      - {series: 'hopwire_findings_by_reason{instance="a", severity="notice", reason="PAUSED"}', values: 1x20}
    promql_expr_test:
      - expr: count by (reason) (ALERTS{alertname="HopwireNeedsAttention", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{reason="DENIED"}', value: 1}]

  - name: an unstable broker and a stalled disk raise their alerts at once, but a past fault none
    interval: 1m
    input_series:
      - {series: 'hopwire_findings_by_reason{instance="a", severity="warning", reason="UNSTABLE"}', values: 1 1}
      - {series: 'hopwire_findings_by_reason{instance="b", severity="notice", reason="UNSTABLE"}', values: 1 1}
      - {series: 'hopwire_findings_by_reason{instance="c", severity="critical", reason="DISK_STALLED"}', values: 1 1}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="HopwireUnstable", instance="a"}', value: 1}
          - {labels: '{alertname="HopwireDiskStalled", instance="c"}', value: 1}
