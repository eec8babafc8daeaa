name: assay
description: Command-line client and camera agent for Assay
depends:
  - libc6 (>= 2.36)
contents:
  - {src: build/stage/assay, dst: /usr/lib/assay/assay}
  - {src: ../lib/assay/assay, dst: /usr/bin/assay, type: symlink}
  - {src: build/stage/copyright, dst: /usr/share/doc/assay/copyright}
  - {src: build/stage/sbom.spdx.json, dst: /usr/share/doc/assay/sbom.spdx.json}
  - {src: build/stage/completion.bash, dst: /usr/share/bash-completion/completions/assay}
  - {src: build/stage/completion.zsh, dst: /usr/share/zsh/vendor-completions/_assay}
  - {src: build/stage/completion.fish, dst: /usr/share/fish/vendor_completions.d/assay.fish}
suggests: [assay-video, libaravis-0.8-0, gerbv]
