# The deb and rpm packages that `make dist` builds with nfpm.
name: connectd
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: net
maintainer: connectd <maintainers@connectd.invalid>
description: |
  Kafka Connect worker with change data capture for PostgreSQL and stream processing.
  One binary that runs connector configurations of Kafka Connect, also with an embedded
  broker and schema registry.
license: Apache-2.0
contents:
  - src: ${STAGE}/connectd
    expand: true
    dst: /usr/bin/connectd
    file_info: {mode: 0755}
  - src: config/connectd.properties
    dst: /etc/connectd/connectd.properties
    type: config|noreplace
    file_info: {mode: 0640, group: connectd}
  - src: deploy/packages/connectd.service
    dst: /usr/lib/systemd/system/connectd.service
  - src: ${STAGE}/completion.bash
    expand: true
    dst: /usr/share/bash-completion/completions/connectd
  - src: ${STAGE}/completion.zsh
    expand: true
    dst: /usr/share/zsh/vendor-completions/_connectd
  - src: ${STAGE}/completion.fish
    expand: true
    dst: /usr/share/fish/vendor_completions.d/connectd.fish
  - src: LICENSE
    dst: /usr/share/doc/connectd/copyright
scripts:
  preinstall: deploy/packages/preinstall.sh
  postinstall: deploy/packages/postinstall.sh
  preremove: deploy/packages/preremove.sh
