# Alert rules for Prometheus. docs/production/alerts.md says what to do about each alert.
# The rules assume one scrape job for each pool. HearsayDown and HearsayNoTargets assume that the job's name is hearsay.
groups:
  - name: hearsay
    rules:
      - alert: HearsayDown
        expr: up{job="hearsay"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}"

      - alert: HearsayNoTargets
        expr: absent(up{job="hearsay"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The job {{ $labels.job }} has no targets"

      - alert: HearsayPoolSplit
        expr: min by (job) (hearsay_members{status="alive"}) < count by (job) (hearsay_members{status="alive"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "A node of {{ $labels.job }} lists fewer living members than Prometheus scrapes"

      - alert: HearsayZoneLost
        expr: max by (job) (hearsay_zones{status="lost"}) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} cannot reach {{ $value }} other zones"

      # Counts recent failures, because a failed member stays listed for a day, even after a successor has joined.
      # For members that stay away, add the rule HearsayPoolTooSmall of docs/production/alerts.md.
      - alert: HearsayMemberFailed
        expr: max by (job) (increase(hearsay_member_events_total{event="failed"}[15m])) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A member of {{ $labels.job }} has failed in the last 15 minutes"

      - alert: HearsayNodeSlow
        expr: hearsay_health_score > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is overloaded or loses packets"

      - alert: HearsayProbesFailing
        expr: rate(hearsay_probe_failures_total[5m]) / rate(hearsay_probes_total[5m]) > 0.01
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Over 1 % of the probes of {{ $labels.instance }} fail"

      - alert: HearsayPushPullStale
        expr: hearsay_push_pull_age_seconds > 600 and ignoring (status) hearsay_members{status="alive"} > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot exchange its member list over TCP"

      - alert: HearsayQueueStuck
        expr: hearsay_queue_age_seconds > 30
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.queue }} queue of {{ $labels.instance }} is over 30 s behind"

      - alert: HearsayWrongKey
        expr: rate(hearsay_dropped_messages_total{reason=~"decrypt-failed|not-encrypted"}[5m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} drops messages: {{ $labels.reason }}"

      - alert: HearsayTicketExpires
        expr: hearsay_ticket_remaining_seconds < 7 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The admission ticket of {{ $labels.instance }} expires within a week"

      - alert: HearsayRolledBack
        expr: max by (job, rollout, version) (hearsay_rollout_phase{phase="back"}) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Version {{ $labels.version }} of {{ $labels.rollout }} was rolled back"

      - alert: HearsayHandlerEventsLost
        expr: increase(hearsay_handler_events_lost_total[10m]) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "An event handler of {{ $labels.instance }} has lost events"

      - alert: HearsayRequestsFailing
        expr: rate(hearsay_request_errors_total{code=~"OVERLOADED|UNREACHABLE|TIMED_OUT"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Requests of {{ $labels.instance }} fail with {{ $labels.code }}"

      - alert: HearsayRequestsSlow
        expr: histogram_quantile(0.99, rate(hearsay_request_duration_seconds_bucket[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The request handler {{ $labels.handler }} of {{ $labels.instance }} is slow"

      - alert: HearsayMessagesLost
        expr: increase(hearsay_channel_missed_total[10m]) > 0 or increase(hearsay_socket_io_missed_total[10m]) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has lost messages: {{ $labels.cause }}"

      - alert: HearsayRateLimitInexact
        expr: rate(hearsay_rate_limit_fallbacks_total[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} counts rate limits locally"

      - alert: HearsayJobFailing
        expr: max by (job, name) (hearsay_job_failing) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The scheduled job {{ $labels.name }} has failed or is stuck"

      # The excluded codes have rules of their own. A node that its program has taken out of the pool raises no alert.
      - alert: HearsayHealthReason
        expr: >-
          hearsay_health_reason{code!~"ticket|messages-lost|job-failed|job-stuck|queue"}
          unless ignoring (code) hearsay_health_reason{code=~"leaving|unhealthy"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports the health reason {{ $labels.code }}"
