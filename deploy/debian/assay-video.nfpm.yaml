name: assay-video
description: Decoder for the video files, IP cameras and USB cameras of Assay
depends:
  - assay (= ${ASSAY_VERSION})
  - ${FFMPEG_PACKAGES}
  - libc6 (>= 2.36)
  - libstdc++6 (>= 12)
  - libjpeg62-turbo
  - libpng16-16 | libpng16-16t64
  - libtbb12
  - liblapack3 | liblapack.so.3
  - libblas3 | libblas.so.3
  - zlib1g
contents:
  - {src: build/stage/assay-video, dst: /usr/lib/assay/assay-video}
  - {src: build/stage/copyright, dst: /usr/share/doc/assay-video/copyright}
  - {src: build/stage/sbom.spdx.json, dst: /usr/share/doc/assay-video/sbom.spdx.json}
