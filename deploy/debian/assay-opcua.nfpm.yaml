name: assay-opcua
description: OPC UA server for the stations of Assay, with open62541 and Mbed TLS
depends:
  - passwd
  - ${ELF_DEPENDS}
contents:
  - {src: "${FILES}/lib", dst: /usr/lib/assay-opcua, type: tree, expand: true}
  - {src: "${FILES}/doc", dst: /usr/share/doc/assay-opcua, type: tree, expand: true}
  - {src: ../lib/assay-opcua/assay-opcua, dst: /usr/bin/assay-opcua, type: symlink}
  - {src: docs/how-to/opcua.md, dst: /usr/share/doc/assay-opcua/how-to/opcua.md, file_info: {mode: 0644}}
  - {src: docs/reference/opcua.md, dst: /usr/share/doc/assay-opcua/reference/opcua.md, file_info: {mode: 0644}}
  - {src: deploy/debian/assay-opcua.service, dst: /lib/systemd/system/assay-opcua.service, file_info: {mode: 0644}}
  - {src: deploy/debian/assay-opcua.environment, dst: /etc/assay-opcua/environment, type: config, file_info: {mode: 0644}}
suggests: [assay]
scripts:
  postinstall: deploy/debian/assay-opcua.postinst
  preremove: deploy/debian/assay-opcua.prerm
  postremove: deploy/debian/assay-opcua.postrm
