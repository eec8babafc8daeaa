name: assayd
description: Assay node for automated visual inspection, with its models, ONNX Runtime and zxing-cpp
depends:
  - assay (= ${PACKAGE_VERSION})
  - passwd
  - ca-certificates
  - libc6 (>= 2.36)
  - libstdc++6 (>= 12)
  - libjpeg62-turbo
  - libpng16-16 | libpng16-16t64
  - libtbb12
  - liblapack3 | liblapack.so.3
  - libblas3 | libblas.so.3
  - zlib1g
# For GPUs. A node runs without them.
recommends:
  - libvulkan1
  - mesa-vulkan-drivers | vulkan-icd
suggests:
  - nvidia-vulkan-icd
  - nvidia-modprobe
contents:
  - {src: build/stage/assayd, dst: /usr/lib/assay/assayd}
  - {src: ../lib/assay/assayd, dst: /usr/bin/assayd, type: symlink}
  - {src: build/stage/copyright, dst: /usr/share/doc/assayd/copyright}
  - {src: build/stage/sbom.spdx.json, dst: /usr/share/doc/assayd/sbom.spdx.json}
  - {src: bin/libonnxruntime.so.1, dst: /usr/lib/assay/libonnxruntime.so.1}
  - {src: bin/libZXing.so.4, dst: /usr/lib/assay/libZXing.so.4}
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
