# Alert rules for Prometheus. `promtool check rules alerts.yml` checks what you change.
groups:
  - name: carillon-jobs
    rules:
      - alert: CarillonJobFailed
        expr: time() - carillon_job_last_failure_timestamp_seconds < 600
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job_name }} failed"
          description: "carillon why {{ $labels.job_name }} shows why."
      - alert: CarillonJobKeepsFailing
        expr: increase(carillon_job_failures_total[1h]) > 3 and increase(carillon_job_successes_total[1h]) == 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job_name }} failed more than three times within an hour, and never succeeded"
      - alert: CarillonRunsMissed
        expr: increase(carillon_launches_not_run_total{kind="missed"}[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "Runs were due, but didn't start in time"
          description: "carillon runs --status missed names them, each with its reason."
      - alert: CarillonRunsHeld
        expr: max(carillon_launches_held) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} runs are due but don't start"
          description: "carillon problems list shows why."
      - alert: CarillonJobOverdueOnNodes
        expr: sum by (job_name) (carillon_job_nodes{state=~"overdue|slow"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job_name }} hangs or is overdue on {{ $value }} nodes"
          description: "carillon status {{ $labels.job_name }} names them."
      - alert: CarillonNotificationsFail
        expr: increase(carillon_notifications_total{result="failed"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Mails or calls about jobs could not be delivered: the log of {{ $labels.instance }} says why"
  # Each kind of problem has a rule. Those for the kinds node and disk are below.
  - name: carillon-problems
    rules:
      - alert: CarillonJobsFail
        expr: carillon_problems_open{kind="failure"} > 0
        labels: { severity: warning }
        annotations:
          summary: "Jobs fail, and have not succeeded since"
          description: &details "carillon problems shows the details."
      - alert: CarillonOutage
        expr: carillon_problems_open{kind="outage"} > 0
        labels: { severity: critical }
        annotations:
          summary: "Runs were missed or late, because no server could start them"
          description: *details
      - alert: CarillonJobsCannotRun
        expr: carillon_problems_open{kind="cannot_run"} > 0
        labels: { severity: critical }
        annotations:
          summary: "Jobs can't run, for example because no node matches their tags"
          description: *details
      - alert: CarillonJobsLate
        expr: carillon_problems_open{kind="late"} > 0
        labels: { severity: warning }
        annotations:
          summary: "Jobs start late, or still wait for their start"
          description: *details
      - alert: CarillonJobsSlow
        expr: carillon_problems_open{kind="slow"} > 0
        labels: { severity: warning }
        annotations:
          summary: "Jobs take longer than they should, and may hang"
          description: *details
      - alert: CarillonJobsOverdue
        expr: carillon_problems_open{kind="overdue"} > 0
        labels: { severity: critical }
        annotations:
          summary: "Jobs have not succeeded within their time, or by their deadline"
          description: *details
      - alert: CarillonWorkUnaccounted
        expr: carillon_problems_open{kind="unaccounted"} > 0
        labels: { severity: critical }
        annotations:
          summary: "Work was due, but there is no record of it"
          description: *details
      - alert: CarillonPlannedRunsInTrouble
        expr: carillon_problems_open{kind="planned"} > 0
        labels: { severity: warning }
        annotations:
          summary: "Planned runs fail, are overdue, or are not done"
          description: *details
      - alert: CarillonCrontabConflict
        expr: carillon_problems_open{kind="crontab"} > 0
        labels: { severity: critical }
        annotations:
          summary: "Crontab lines are run by both cron and Carillon, or by neither"
          description: *details
      - alert: CarillonWebhooksRefused
        expr: carillon_problems_open{kind="delivery"} > 0
        labels: { severity: warning }
        annotations:
          summary: "Webhooks that should start jobs were refused"
          description: *details
      - alert: CarillonHostRefusesCalls
        expr: carillon_problems_open{kind="refusal"} > 0
        labels: { severity: warning }
        annotations:
          summary: "A host refuses the calls of jobs, so their runs wait"
          description: *details
      - alert: CarillonOutputsNotStored
        expr: carillon_problems_open{kind="upload"} > 0
        labels: { severity: warning }
        annotations:
          summary: "Nodes can't store outputs in S3"
          description: *details
      - alert: CarillonAlertsNotDelivered
        expr: carillon_problems_open{kind="channel"} > 0
        labels: { severity: critical }
        annotations:
          summary: "A channel doesn't deliver Carillon's own alerts"
          description: *details
      - alert: CarillonKeeperSilent
        expr: carillon_problems_open{kind="keeper"} > 0
        labels: { severity: critical }
        annotations:
          summary: "A process that watches running jobs doesn't respond, so they can't end"
          description: *details
      - alert: CarillonSomethingExpires
        expr: carillon_problems_open{kind="expiry"} > 0
        labels: { severity: warning }
        annotations:
          summary: "A calendar, certificate, token, channel or set of time zone rules needs to be renewed"
          description: *details
      - alert: CarillonDataAtRisk
        expr: carillon_problems_open{kind="risk"} > 0
        labels: { severity: warning }
        annotations:
          summary: "Jobs start in a folder that contains a node's data, or nobody has saved the key of the secrets"
          description: *details
  - name: carillon-nodes
    rules:
      - alert: CarillonNodeDown
        expr: up{job="carillon"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
      - alert: CarillonNodeProblem
        # Prometheus doesn't scrape agents, so only the leader knows that one is down.
        expr: carillon_problems_open{kind="node"} > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} nodes are down, or their jobs haven't recovered"
          description: "carillon problems list names them."
      - alert: CarillonNoLeader
        expr: sum(carillon_raft_is_leader) < 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No server leads: no jobs start"
      - alert: CarillonPlannedRunsOverdue
        expr: carillon_planned_runs_delay_seconds > 600
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Planned runs of {{ $labels.job_name }} are more than ten minutes late"
      - alert: CarillonPlannedRunsNotDone
        expr: carillon_planned_runs_not_done > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} planned runs of {{ $labels.job_name }} are not done"
      - alert: CarillonPartsDie
        expr: increase(carillon_runtime_actor_failures_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "A part of {{ $labels.instance }} died and was started again"
      - alert: CarillonDiskFilling
        expr: carillon_problems_open{kind="disk"} > 0
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }}, or etcd, is filling up"
          description: "carillon problems list shows the free space, and the jobs that use most."
      - alert: CarillonDiskFull
        # A full disk can't store a problem, and only the leader looks for one.
        expr: carillon_disk_free_bytes < 1.25 * carillon_disk_reserve_bytes or increase(carillon_journal_full_total[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full or nearly full: changes are refused first, and then no jobs start"
      - alert: CarillonSecretsUnreadable
        expr: carillon_secrets_unreadable > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} lacks a key of secrets: while it leads, jobs that name them fail"
          description: "Its log names the key, which belongs into its --secrets-key-file."
      - alert: CarillonCertificateExpires
        expr: carillon_certificate_expires_timestamp_seconds - time() < 7 * 86400
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: the certificate for {{ $labels.use }} expires within a week"
