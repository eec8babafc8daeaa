name: assay
description: Command-line client and camera agent for Assay
depends:
  - ${ELF_DEPENDS}
contents:
  - {src: "${FILES}/lib", dst: /usr/lib/assay, type: tree, expand: true}
  - {src: "${FILES}/doc", dst: /usr/share/doc/assay, type: tree, expand: true}
  - {src: ../lib/assay/assay, dst: /usr/bin/assay, type: symlink}
  - {src: build/stage/completion.bash, dst: /usr/share/bash-completion/completions/assay}
  - {src: build/stage/completion.zsh, dst: /usr/share/zsh/vendor-completions/_assay}
  - {src: build/stage/completion.fish, dst: /usr/share/fish/vendor_completions.d/assay.fish}
suggests: [assay-video, libaravis-0.8-0, gerbv]
