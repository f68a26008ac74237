#!/bin/sh
# Backs up a cluster, and stores the backup in an encrypted restic repository:
#
#   backup_offsite.sh DIR
#
# DIR keeps the newest backup, so that the next one copies only what has changed.
# It reads the usual variables of both programs: DOVETAIL_NODES and
# DOVETAIL_IDENTITY; RESTIC_REPOSITORY, RESTIC_PASSWORD and the storage's
# credentials. With METRICS_FILE, it writes the time of each backup that it has
# stored to that file, for Prometheus. See backups.md in the manual.
set -eu
[ $# -eq 1 ] || { echo "usage: $0 DIR" >&2; exit 2; }

# restic runs in DIR below, where relative paths would name other files.
absolute() { if [ -e "$1" ]; then readlink -f -- "$1"; else printf '%s\n' "$1"; fi; }
for variable in RESTIC_REPOSITORY RESTIC_REPOSITORY_FILE RESTIC_PASSWORD_FILE \
  RESTIC_CACHE_DIR AWS_SHARED_CREDENTIALS_FILE; do
  if value=$(printenv "$variable"); then export "$variable=$(absolute "$value")"; fi
done

# Never `restic init`: with a mistyped address, that would hide the old backups.
# A run that was killed leaves a lock. `unlock` removes only stale ones: those of
# a dead process on this host at once, and others after 30 minutes.
restic unlock
give_up=$(($(date +%s) + 35 * 60))
until restic cat config >/dev/null; do
  [ "$(date +%s)" -lt $give_up ] || {
    echo "$0: no backup was made: the repository stayed locked for 35 minutes" >&2
    exit 1
  }
  echo "$0: waiting for the lock to be released or to become stale" >&2
  sleep 20
  restic unlock
done

began=$(date +%s)
name=$(date -u -d "@$began" +%Y%m%dT%H%M%SZ)
dovetail backup create "$name" --to "$1"
dovetail backup verify "$1" --name "$name"
dovetail backup prune "$1" --keep 1
# The fixed host name keeps the snapshots of all pods in one group.
(cd "$1" && restic backup --host dovetail .)
if [ -n "${METRICS_FILE:-}" ]; then
  echo "dovetail_offsite_backup_timestamp_seconds $began" >"$METRICS_FILE.new"
  chmod a+r "$METRICS_FILE.new"
  mv "$METRICS_FILE.new" "$METRICS_FILE"
fi
restic forget --host dovetail --keep-within "${KEEP_WITHIN:-2d}" \
  --keep-daily "${KEEP_DAILY:-30}" --prune
