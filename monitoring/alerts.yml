# Prometheus alert rules for Hopwire. They expect a scrape job named hopwire.
# docs/reference/metrics.md describes the metrics.
groups:
  - name: hopwire
    rules:
      - alert: HopwireDown
        expr: up{job="hopwire"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes"
          description: "Check that the broker runs, and that the scrape's login is right."

      - alert: HopwireUnhealthy
        expr: hopwire_problems{part!="bridge"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a problem with its {{ $labels.part }}"
          description: "hopwire health says what is wrong."

      - alert: HopwireNeedsAttention
        expr: sum without (severity) (hopwire_findings_by_reason{severity!="notice"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Something on {{ $labels.instance }} has needed attention for 15 minutes{{ with $labels.reason }} ({{ . }}){{ end }}"
          description: "hopwire explain lists each finding with its cause and fix."

      # The broker has already waited for the repetitions.
      - alert: HopwireUnstable
        expr: hopwire_findings_by_reason{reason="UNSTABLE", severity="warning"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports repeated crashes, pauses, elections or broken links"
          description: "hopwire explain names the machine or the link."

      - alert: HopwireDiskStalled
        expr: sum without (severity) (hopwire_findings_by_reason{reason="DISK_STALLED"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} does not finish its writes or reads"
          description: "hopwire explain says which, and whether the broker has left its clients to others."

      - alert: HopwireBridgeDown
        expr: >
          hopwire_bridge_up == 0
          and on (instance) hopwire_problems{part="bridge"} > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Bridge {{ $labels.connector }} from {{ $labels.instance }} to {{ $labels.peer }} is down"
          description: "hopwire status shows the last error."

      - alert: HopwireBridgeLags
        expr: hopwire_bridge_lag_seconds > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Messages for {{ $labels.peer }} wait {{ $value | humanizeDuration }} on {{ $labels.instance }}"
          description: "The link is slow or down, or the peer is full. hopwire map shows which."

      - alert: HopwireBridgeFlaps
        expr: increase(hopwire_bridge_reconnects_total[15m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "Bridge {{ $labels.connector }} from {{ $labels.instance }} to {{ $labels.peer }} keeps reconnecting"
          description: "The broker's log has the reason for each loss of the link."

      - alert: HopwireQueueStuck
        expr: >
          activemq_queue_queue_size{destination!~".*DLQ.*"} > 0
          and increase(activemq_queue_dequeue_count[10m]) == 0
          unless activemq_queue_paused == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Nothing leaves queue {{ $labels.destination }} on {{ $labels.instance }}"
          description: "hopwire explain {{ $labels.destination }} gives the cause and the fix."

      - alert: HopwireConsumersTooSlow
        expr: >
          hopwire_queue_oldest_message_seconds > 60
          and on (instance, destination) hopwire_queue_waiting{reason="CONSUMERS_TOO_SLOW"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Messages in queue {{ $labels.destination }} on {{ $labels.instance }} wait {{ $value | humanizeDuration }} for slow consumers"
          description: "hopwire explain {{ $labels.destination }} gives the rates, the slow consumer and the fix."

      - alert: HopwireProducersBlocked
        expr: hopwire_destination_blocked_sends > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Sends to {{ $labels.kind }} {{ $labels.destination }} are blocked on {{ $labels.instance }}"
          description: "Memory or the store is full. hopwire explain names the limit."

      - alert: HopwireDeadLetters
        expr: increase(hopwire_dead_letters_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has moved messages to a dead letter queue"
          description: "Look at them with hopwire browse, and send them back with hopwire retry."

      - alert: HopwireLimitReached
        expr: hopwire_limit_reached == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has reached its limit of {{ $labels.limit }}"
          description: "hopwire explain names the largest user and the fix."

      # The store and the temp store have the two alerts after this one.
      - alert: HopwireLimitNear
        expr: >
          hopwire_limit_near{limit!~"store|storeDisk|temp"} == 1
          unless hopwire_limit_reached == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is near its limit of {{ $labels.limit }}"
          description: "hopwire explain names the largest user and the fix."

      - alert: HopwireStoreNearlyFull
        expr: >
          activemq_store_usage_ratio > 0.85
          or hopwire_store_bytes / (hopwire_store_bytes + hopwire_store_free_bytes) > 0.85
          or max without (limit, subject) (
            hopwire_limit_used / hopwire_limit_capacity
            and hopwire_limit_near{limit=~"store|storeDisk"} == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The store of {{ $labels.instance }} has {{ $value | humanizePercentage }} of its space"
          description: "Producers are blocked when storeUsage or the disk is full. hopwire explain says how soon."

      - alert: HopwireTempStoreNearlyFull
        expr: >
          activemq_temp_usage_ratio > 0.85
          or max without (limit, subject) (
            hopwire_limit_used / hopwire_limit_capacity
            and hopwire_limit_near{limit="temp"} == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The temp store of {{ $labels.instance }} has {{ $value | humanizePercentage }} of tempUsage"
          description: "Non-persistent messages are not being consumed."

      - alert: HopwireDurableBacklog
        expr: hopwire_durable_messages > 10000 and hopwire_durable_online == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Subscription {{ $labels.subscription }} of {{ $labels.client_id }} is offline with {{ $value }} messages"
          description: "They stay in the store until the subscriber returns or the subscription is deleted."

      - alert: HopwireTransactionUndecided
        expr: hopwire_prepared_transaction_oldest_seconds > 600
        labels: {severity: warning}
        annotations:
          summary: "An XA transaction on {{ $labels.instance }} has been prepared for {{ $value | humanizeDuration }}"
          description: "Its messages are withheld until its transaction manager or an operator decides."

      - alert: HopwireCertificateExpires
        expr: hopwire_certificate_expiry_seconds < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }} in {{ $labels.file }} expires within 14 days"
          description: "Replace the file; the broker reloads it."

      - alert: HopwireMetricsIncomplete
        expr: hopwire_destinations_omitted > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} destinations of {{ $labels.instance }} have no metrics"
          description: "A scrape has the 10,000 with the most messages. gcInactiveDestinations removes unused ones."

      # Every member of a replicated store reports its own view. Where there is a master, the rules
      # take the master's, so that a fault raises one alert.
      - alert: HopwireNoMaster
        expr: hopwire_group_has_master == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows of no master in its group"
          description: "Without a majority nothing is confirmed. hopwire members shows who is missing."

      - alert: HopwireMemberDown
        expr: hopwire_member_ok == 0 and on (instance) hopwire_slave == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.member }} keeps no copy of the store of {{ $labels.instance }}"
          description: "It is unreachable, full, damaged or still copying. hopwire members says which."

      - alert: HopwireMemberLags
        expr: >
          hopwire_member_lag_writes > 5000
          and hopwire_member_ok == 1
          and on (instance) hopwire_slave == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.member }} is {{ $value }} writes behind {{ $labels.instance }}"
          description: "Its disk or its network is slower than the master's."

      - alert: HopwireMemberLinkFaulty
        expr: hopwire_group_faulty_links > 0 and on (instance) hopwire_slave == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The group of {{ $labels.instance }} has a faulty link between members"
          description: "It is cut, drops packets or keeps breaking. hopwire members names its ends."

      - alert: HopwireNoSpareVoter
        expr: hopwire_group_spare_voters == 0 and on (instance) hopwire_slave == 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The group of {{ $labels.instance }} stops if one more voter fails"
          description: "Bring the missing members back, or replace them. hopwire members lists them."
