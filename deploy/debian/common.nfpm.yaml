# scripts/package.sh puts this before each package's own file.
arch: amd64
version: ${PACKAGE_VERSION}
version_schema: none
section: graphics
maintainer: The Assay Authors <assay-vision@users.noreply.github.com>
homepage: https://github.com/assay-vision/assay
license: Apache-2.0
