#!/bin/sh
# Creates the user of the service before the files that belong to its group.
set -e
getent group connectd > /dev/null || groupadd --system connectd
getent passwd connectd > /dev/null ||
  useradd --system --gid connectd --home-dir /var/lib/connectd --no-create-home --shell /usr/sbin/nologin connectd
