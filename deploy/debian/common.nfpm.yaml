# scripts/package.sh puts this before each package's own file. scripts/stage.sh fills the folder FILES.
arch: ${ARCHITECTURE}
version: ${VERSION}
version_schema: none
section: graphics
maintainer: The Assay Authors <assay-vision@users.noreply.github.com>
homepage: https://github.com/assay-vision/assay
license: Apache-2.0
