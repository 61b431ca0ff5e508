# The Debian package. scripts/dist.sh runs nfpm in the directory of an unpacked archive.
name: hopwire
arch: ${DEB_ARCH}
platform: linux
version: ${VERSION}
section: net
priority: optional
maintainer: Hopwire maintainers <hopwire@localhost>
description: |
  message broker that replaces ActiveMQ Classic
  Hopwire reads activemq.xml, serves unmodified OpenWire clients, and bridges
  to and from ActiveMQ brokers, so a network can move one broker at a time.
depends:
  - passwd
contents:
  - {src: hopwire, dst: /usr/bin/hopwire}
  - {src: systemd/hopwire.service, dst: /usr/lib/systemd/system/hopwire.service}
  - {dst: /etc/hopwire, type: dir, file_info: {mode: 0750}}
  # The directory's mode keeps other users out of both files.
  - {src: conf/activemq.xml, dst: /etc/hopwire/activemq.xml, type: config}
  - src: conf/credentials.properties
    dst: /etc/hopwire/credentials.properties
    type: config
    file_info: {mode: 0644}
  - {src: completions/hopwire.bash, dst: /usr/share/bash-completion/completions/hopwire}
  - {src: completions/_hopwire, dst: /usr/share/zsh/vendor-completions/_hopwire}
  - {src: completions/hopwire.fish, dst: /usr/share/fish/vendor_completions.d/hopwire.fish}
  - {src: LICENSE, dst: /usr/share/doc/hopwire/copyright}
  - {src: THIRD-PARTY-LICENSES, dst: /usr/share/doc/hopwire/THIRD-PARTY-LICENSES}
  - {src: README.md, dst: /usr/share/doc/hopwire/README.md}
  - {src: docs, dst: /usr/share/doc/hopwire/docs, type: tree}
  - {src: examples, dst: /usr/share/doc/hopwire/examples, type: tree}
scripts:
  postinstall: ../debian/postinst
  preremove: ../debian/prerm
  postremove: ../debian/postrm
