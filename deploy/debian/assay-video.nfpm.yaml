name: assay-video
description: Decoder for the video files, IP cameras and USB cameras of Assay
depends:
  - assay (= ${VERSION})
  - ${ELF_DEPENDS}
contents:
  - {src: "${FILES}/lib", dst: /usr/lib/assay, type: tree, expand: true}
  - {src: "${FILES}/doc", dst: /usr/share/doc/assay-video, type: tree, expand: true}
