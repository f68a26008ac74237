#!/bin/sh
# Backs up a cluster, and stores the backup in an encrypted restic repository:
#
#   backup_offsite.sh DIR
#
# DIR keeps the newest backup, so that the next one copies only what has changed.
# It reads the usual variables of both programs: DOVETAIL_NODES and
# DOVETAIL_IDENTITY; RESTIC_REPOSITORY, RESTIC_PASSWORD and the storage's
# credentials. See backups.md in the manual.
set -eu
[ $# -eq 1 ] || { echo "usage: $0 DIR" >&2; exit 2; }
name=$(date -u +%Y%m%dT%H%M%SZ)

# restic runs in DIR below, where relative paths would name other files.
absolute() { if [ -e "$1" ]; then readlink -f -- "$1"; else printf '%s\n' "$1"; fi; }
for variable in RESTIC_REPOSITORY RESTIC_REPOSITORY_FILE RESTIC_PASSWORD_FILE \
  RESTIC_CACHE_DIR AWS_SHARED_CREDENTIALS_FILE; do
  if value=$(printenv "$variable"); then export "$variable=$(absolute "$value")"; fi
done

# Never `restic init`: with a mistyped address, that would hide the old backups.
restic cat config >/dev/null
dovetail backup create "$name" --to "$1"
dovetail backup verify "$1" --name "$name"
dovetail backup prune "$1" --keep 1
cd "$1"
# A run that was killed leaves a lock. This removes only those that are stale.
restic unlock
# The fixed host name keeps the snapshots of all pods in one group.
restic backup --host dovetail .
restic forget --host dovetail --keep-within "${KEEP_WITHIN:-2d}" \
  --keep-daily "${KEEP_DAILY:-30}" --prune
