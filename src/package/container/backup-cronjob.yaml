# Hourly backups of the cluster of statefulset.yaml, encrypted, to S3-compatible
# storage. It needs two Secrets; see docs/backups.md.

# Holds the newest backup. If it is lost, the next backup copies everything.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: dovetail-backup
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 40Gi}  # twice the size of a backup
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: dovetail-backup
spec:
  schedule: "17 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A job that hangs or stays pending would suppress all later ones. The next
      # job keeps the files that this one has copied.
      activeDeadlineSeconds: 10800
      template:
        metadata:
          # Not the nodes' label, which their Services and budget select.
          labels: {app.kubernetes.io/name: dovetail-backup}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: dovetail:local
              command: [/usr/share/dovetail/backup_offsite.sh, /backup/repo]
              env:
                # It also resolves while no node is ready.
                - {name: DOVETAIL_NODES, value: "dovetail-peers:7101"}
                - {name: DOVETAIL_IDENTITY, value: /identity/client-backup.pem}
                - {name: RESTIC_CACHE_DIR, value: /backup/cache}
              envFrom:
                - secretRef: {name: dovetail-restic}
              resources:
                # Pods that exceed their request are the first to be evicted.
                requests: {cpu: 250m, memory: 512Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: backup, mountPath: /backup}
                - {name: identity, mountPath: /identity, readOnly: true}
                - {name: tmp, mountPath: /tmp}
          volumes:
            - name: backup
              persistentVolumeClaim: {claimName: dovetail-backup}
            - name: identity
              secret: {secretName: dovetail-backup, defaultMode: 0440}
            - name: tmp
              emptyDir: {sizeLimit: 1Gi}
