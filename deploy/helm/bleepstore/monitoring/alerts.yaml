# Prometheus alert rules for every kind of deployment. See docs/operate/monitoring.md.
# Keep the same job matcher in every selector: the Helm chart replaces it with the job of its release.
groups:
  - name: bleepstore
    rules:
      - alert: BleepStoreDown
        expr: up{job=~"bleepstore.*"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          description: Check that the server is running and that the scrape sends the admin token.

      - alert: BleepStoreAbsent
        expr: absent(up{job=~"bleepstore.*"})
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus has no BleepStore target."
          description: Check service discovery, and that the job name starts with bleepstore.

      - alert: BleepStoreRestarting
        expr: changes(process_start_time_seconds{job=~"bleepstore.*"}[30m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} restarted more than three times in 30 minutes."
          description: Check its exit code, log and memory limit.

      - alert: BleepStoreUnhealthy
        expr: bleepstore_health_check_status{job=~"bleepstore.*"} == 2
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.check }} check fails on {{ $labels.instance }}."
          description: The server is not ready. bleepstore status and log event 3201 give the cause.

      # The search for missing shards after a start can be long. It fires no alert while it makes progress.
      - alert: BleepStoreDegraded
        expr: |
          bleepstore_health_check_status{job=~"bleepstore.*", check!="storage_ownership"} == 1
            unless (
              bleepstore_health_check_status{job=~"bleepstore.*", check=~"disks|replicas"}
                and on (namespace, job, instance) bleepstore_pool_search_advancing{job=~"bleepstore.*"} == 1
            )
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.check }} check is degraded on {{ $labels.instance }}."
          description: bleepstore status gives the cause and the next action.

      # A finding that also fails a health check fires one of the two alerts above instead.
      - alert: BleepStoreStatusError
        expr: |
          max by (namespace, job, code) (
            bleepstore_status_findings{job=~"bleepstore.*", level!="warning", check="none"}
              unless (
                bleepstore_status_findings{job=~"bleepstore.*", code="redundancy_unverified"}
                  and on (namespace, job) bleepstore_pool_search_advancing{job=~"bleepstore.*"} == 1
              )
          ) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The status of {{ $labels.job }} has the finding {{ $labels.code }}."
          description: bleepstore status gives the servers and the next action.

      - alert: BleepStoreStatusWarning
        expr: max by (namespace, job, code) (bleepstore_status_findings{job=~"bleepstore.*", level="warning"}) > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "The status of {{ $labels.job }} has the warning {{ $labels.code }}."
          description: bleepstore status gives the servers and the next action.

      - alert: BleepStoreHeldBack
        expr: bleepstore_health_check_status{job=~"bleepstore.*", check="storage_ownership"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The store on {{ $labels.instance }} holds back replication, writes to tiers or deletions, because it may be a copy."
          description: >-
            bleepstore status says what changed and what is held back.
            If the store replaces the original, stop the original and run bleepstore storage claim --all.
            If it is a deliberate clone, claim nothing: pause its replication, and recall and remove its tiers.
            See docs/operate/move.md.

      - alert: BleepStoreJobFailing
        expr: bleepstore_job_degraded{job=~"bleepstore.*"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The background job {{ $labels.name }} keeps failing or has stalled on {{ $labels.instance }}."
          description: bleepstore status gives the last error.

      - alert: BleepStoreHighErrorRate
        expr: |
          sum by (namespace, job) (rate(bleepstore_http_requests_total{job=~"bleepstore.*", status=~"5..", status!="501"}[5m]))
            / sum by (namespace, job) (rate(bleepstore_http_requests_total{job=~"bleepstore.*"}[5m])) > 0.01
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "More than 1% of requests to {{ $labels.job }} fail with a server error."
          description: Check the error codes in the access log.

      - alert: BleepStoreDiskFilling
        expr: predict_linear(bleepstore_storage_free_bytes{job=~"bleepstore.*"}[6h], 24 * 3600) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The data disk of {{ $labels.instance }} will be full within a day."
          description: Expand the disk, or delete objects and their versions.

      - alert: BleepStoreDiskFull
        expr: sum by (namespace, job, instance) (rate(bleepstore_http_requests_total{job=~"bleepstore.*", status="507"}[10m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects writes because a disk is full."
          description: Expand the disk, or delete objects and their versions.

      - alert: BleepStoreMetadataDiskLow
        expr: |
          bleepstore_metadata_disk_available_bytes{job=~"bleepstore.*"} < 20 * 2^30
            < bleepstore_metadata_disk_capacity_bytes{job=~"bleepstore.*"} / 10
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The metadata disk of {{ $labels.instance }} is nearly full."
          description: Expand the disk. Uploads fail when it is full, even if the data disks have space.

      - alert: BleepStoreCertificateExpiring
        expr: bleepstore_certificate_expiry_timestamp_seconds{job=~"bleepstore.*"} - time() > 0 < 14 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.certificate }} of {{ $labels.instance }} expires within 14 days."
          description: Renew it. bleepstore status shows the date.

      - alert: BleepStoreCertificateExpired
        expr: bleepstore_certificate_expiry_timestamp_seconds{job=~"bleepstore.*"} <= time()
        labels: {severity: critical}
        annotations:
          summary: "The certificate {{ $labels.certificate }} of {{ $labels.instance }} has expired."
          description: Renew it. New TLS connections that depend on it fail.

      - alert: BleepStoreRestartWouldFail
        expr: bleepstore_restart_check_failed{job=~"bleepstore.*"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A restart would fail on {{ $labels.instance }}, at the {{ $labels.step }} step."
          description: Do not restart the server. bleepstore status gives the cause.

      - alert: BleepStoreVaultCredentialExpiring
        expr: bleepstore_vault_credential_expiry_timestamp_seconds{job=~"bleepstore.*"} - time() < 14 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A Vault token or secret ID of {{ $labels.instance }} expires within 14 days."
          description: Replace it. bleepstore status shows the setting and the date.

      - alert: BleepStoreCorruptData
        expr: increase(bleepstore_corrupt_blobs_total{job=~"bleepstore.*"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} found corrupt or missing object data."
          description: Check the disk, and run 'bleepstore check --deep' to list the affected objects.

      - alert: BleepStoreBackupFailed
        expr: bleepstore_backup_last_run_failed{job=~"bleepstore.*"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last backup on {{ $labels.instance }}{{ with $labels.target }} to {{ . }}{{ end }} failed."
          description: bleepstore status gives the cause and the next action.

      - alert: BleepStoreBackupOverdue
        # A target without a schedule is expected to get a backup each day.
        expr: |
          min by (namespace, job, target) (bleepstore_backup_age_seconds{job=~"bleepstore.*"}) > 2 * (
            max by (namespace, job, target) (clamp_min(bleepstore_backup_interval_seconds{job=~"bleepstore.*"}, 86400))
            or 86400 * group by (namespace, job, target) (bleepstore_backup_age_seconds{job=~"bleepstore.*"})
          )
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The latest backup of {{ $labels.job }}{{ with $labels.target }} to {{ . }}{{ end }} is more than two days and two intervals old."
          description: Check backup.interval and the backup target.

      - alert: BleepStoreEventBacklog
        expr: max by (namespace, job) (bleepstore_queue_pending{job=~"bleepstore.*"}) > 10000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "More than 10,000 events of {{ $labels.job }} await delivery."
          description: Check the event targets. By default, writes fail when the queue is full.

      - alert: BleepStoreReplicationBehind
        expr: time() - max by (namespace, job, bucket, destination) (bleepstore_replication_recovery_point_timestamp_seconds{job=~"bleepstore.*"}) > 900
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Replication of {{ or $labels.bucket `a bucket` }} to {{ or $labels.destination `a destination` }} has no recovery point in the last 15 minutes."
          description: bleepstore status reports the cause.

      - alert: BleepStoreTierUnavailable
        expr: min by (namespace, job, tier) (bleepstore_tier_available{job=~"bleepstore.*"}) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The tier {{ $labels.tier }} of {{ $labels.job }} is unavailable."
          description: Requests for its objects can fail with 503. bleepstore status reports the cause.

      - alert: BleepStoreDeadLetters
        expr: max by (namespace, job) (bleepstore_queue_dead_letter{job=~"bleepstore.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has undeliverable events."
          description: Inspect and retry them with bleepstore events.

      - alert: BleepStoreFileDescriptorsLow
        expr: process_open_fds{job=~"bleepstore.*"} / process_max_fds{job=~"bleepstore.*"} > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 80% of its file descriptors."
          description: Raise the open-file limit.

  - name: bleepstore-disks
    rules:
      - alert: BleepStoreDiskOffline
        expr: max by (namespace, job, location) (bleepstore_disk_online{job=~"bleepstore.*"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Disk {{ $labels.location }} of {{ $labels.job }} is offline."
          description: Run bleepstore status. Mount the disk again or replace it.

      - alert: BleepStoreDiskReadOnly
        expr: max by (namespace, job, location) (bleepstore_disk_read_only{job=~"bleepstore.*"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Disk {{ $labels.location }} of {{ $labels.job }} is read-only."
          description: Check the kernel log. Repair the file system, or add a disk and drain this one.

      - alert: BleepStoreDiskErrors
        expr: max by (namespace, job, location, type) (increase(bleepstore_disk_errors_total{job=~"bleepstore.*"}[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Disk {{ $labels.location }} of {{ $labels.job }} had {{ $labels.type }} errors."
          description: The drive may be failing. Check its SMART data and the kernel log, and run 'bleepstore check --deep'.

      - alert: BleepStoreDiskSpaceLow
        expr: max by (namespace, job, location) (bleepstore_disk_available_bytes{job=~"bleepstore.*"} / bleepstore_disk_capacity_bytes{job=~"bleepstore.*"}) < 0.1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Disk {{ $labels.location }} of {{ $labels.job }} is more than 90% full."
          description: Add space, or delete objects and their versions.

      - alert: BleepStoreObjectsUnderReplicated
        expr: max by (namespace, job) (bleepstore_pool_under_replicated_blobs{job=~"bleepstore.*"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Objects of {{ $labels.job }} have reduced redundancy."
          description: Follow the repair with bleepstore status --wait. Do not remove another disk or node.

      - alert: BleepStoreObjectsUnreadable
        expr: max by (namespace, job) (bleepstore_pool_unreadable_blobs{job=~"bleepstore.*"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Objects of {{ $labels.job }} have too few shards to be read."
          description: Run bleepstore status, and bring the offline disks back.

  - name: bleepstore-cluster
    rules:
      - alert: BleepStoreNoQuorum
        expr: bleepstore_cluster_has_quorum{job=~"bleepstore.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach a quorum."
          description: Restart the stopped nodes or restore the network between them.

      - alert: BleepStoreNodeUnreachable
        expr: max by (namespace, job) (bleepstore_cluster_members{job=~"bleepstore.*"} - bleepstore_cluster_members_reachable{job=~"bleepstore.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A node of {{ $labels.job }} is unreachable."
          description: Run bleepstore status. Do not stop another node.

      - alert: BleepStoreMetadataLag
        expr: bleepstore_cluster_metadata_lag{job=~"bleepstore.*"} > 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is more than 1,000 commits behind."
          description: Check its disk and network.

      - alert: BleepStoreUnderReplicated
        expr: bleepstore_cluster_missing_replicas{job=~"bleepstore.*"} + bleepstore_cluster_corrupt_replicas{job=~"bleepstore.*"} > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has missing or corrupt replicas."
          description: Follow the repair with bleepstore status --wait. Do not stop another node.

      - alert: BleepStoreReplicaCorruption
        expr: increase(bleepstore_cluster_repaired_replicas_total{job=~"bleepstore.*", reason="corrupt"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} repaired corrupt replicas."
          description: Its disk may be failing.

      - alert: BleepStoreDataLost
        expr: max by (namespace, job) (bleepstore_cluster_lost_blobs{job=~"bleepstore.*"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Object data of {{ $labels.job }} is missing on every node."
          description: Check that all disks are mounted, then run 'bleepstore check' to list the affected objects.

      - alert: BleepStoreScrubOverdue
        expr: bleepstore_cluster_scrub_age_seconds{job=~"bleepstore.*"} > 45 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not completed a scrub for 45 days."
          description: Check scrub.interval and scrub.rate.
