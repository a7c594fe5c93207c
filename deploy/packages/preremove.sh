#!/bin/sh
# Called with "upgrade" or 1 before another version is installed, which then restarts the service.
set -e
case "${1:-}" in upgrade | 1) exit 0 ;; esac
[ -d /run/systemd/system ] || exit 0
systemctl disable --now connectd.service
