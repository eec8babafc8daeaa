name: assay-opcua
description: OPC UA server for the stations of Assay, with open62541 and Mbed TLS
depends:
  - passwd
  - libc6 (>= 2.36)
contents:
  - {src: build/stage/assay-opcua, dst: /usr/lib/assay-opcua/assay-opcua}
  - {src: ../lib/assay-opcua/assay-opcua, dst: /usr/bin/assay-opcua, type: symlink}
  - {src: bin/libopen62541.so.1.4, dst: /usr/lib/assay-opcua/libopen62541.so.1.4}
  - {src: bin/libmbedcrypto.so.16, dst: /usr/lib/assay-opcua/libmbedcrypto.so.16}
  - {src: bin/libmbedx509.so.7, dst: /usr/lib/assay-opcua/libmbedx509.so.7}
  - {src: build/stage/copyright, dst: /usr/share/doc/assay-opcua/copyright}
  - {src: build/stage/copyright.open62541, dst: /usr/share/doc/assay-opcua/copyright.open62541}
  - {src: build/stage/copyright.mbedtls, dst: /usr/share/doc/assay-opcua/copyright.mbedtls}
  - {src: build/stage/sbom.spdx.json, dst: /usr/share/doc/assay-opcua/sbom.spdx.json}
  - {src: docs/how-to/opcua.md, dst: /usr/share/doc/assay-opcua/how-to/opcua.md, file_info: {mode: 0644}}
  - {src: docs/reference/opcua.md, dst: /usr/share/doc/assay-opcua/reference/opcua.md, file_info: {mode: 0644}}
  - {src: deploy/debian/assay-opcua.service, dst: /lib/systemd/system/assay-opcua.service, file_info: {mode: 0644}}
  - {src: deploy/debian/assay-opcua.environment, dst: /etc/assay-opcua/environment, type: config, file_info: {mode: 0644}}
suggests: [assay]
scripts:
  postinstall: deploy/debian/assay-opcua.postinst
  preremove: deploy/debian/assay-opcua.prerm
  postremove: deploy/debian/assay-opcua.postrm
