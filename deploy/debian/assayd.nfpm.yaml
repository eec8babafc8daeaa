name: assayd
description: Assay node for automated visual inspection, with its models, ONNX Runtime and zxing-cpp
depends:
  - assay (= ${VERSION})
  - passwd
  - ca-certificates
  - ${ELF_DEPENDS}
# For GPUs. A node runs without them.
recommends:
  - libvulkan1
  - mesa-vulkan-drivers | vulkan-icd
suggests:
  - nvidia-vulkan-icd
  - nvidia-modprobe
contents:
  - {src: "${FILES}/lib", dst: /usr/lib/assay, type: tree, expand: true}
  - {src: "${FILES}/doc", dst: /usr/share/doc/assayd, type: tree, expand: true}
  - {src: ../lib/assay/assayd, dst: /usr/bin/assayd, type: symlink}
  - {src: deploy/prometheus/*, dst: /usr/share/assay/prometheus/, file_info: {mode: 0644}}
  - {src: deploy/grafana/*, dst: /usr/share/assay/grafana/, file_info: {mode: 0644}}
  - {src: docs/tutorial.md, dst: /usr/share/doc/assayd/, file_info: {mode: 0644}}
  - {src: docs/how-to/*.md, dst: /usr/share/doc/assayd/how-to/, file_info: {mode: 0644}}
  - {src: docs/reference/*.md, dst: /usr/share/doc/assayd/reference/, file_info: {mode: 0644}}
  - {src: docs/explanation/*.md, dst: /usr/share/doc/assayd/explanation/, file_info: {mode: 0644}}
  - {src: deploy/debian/assayd*.service, dst: /lib/systemd/system/, file_info: {mode: 0644}}
  - {src: deploy/debian/assay.yaml, dst: /etc/assay/assay.yaml, type: config, file_info: {mode: 0644}}
scripts:
  postinstall: deploy/debian/postinst
  preremove: deploy/debian/prerm
  postremove: deploy/debian/postrm
