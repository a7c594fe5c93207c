#!/bin/sh
# The service is not started by itself: it is configured first. One that runs is restarted with the new version.
set -e
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload
systemctl try-restart connectd.service
