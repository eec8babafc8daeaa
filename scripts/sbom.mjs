// Prints the SPDX 2.3 bill of materials of a program: node scripts/sbom.mjs NAME VERSION FILE
// Scanners see only its Go modules. This adds what else is inside: static OpenCV, the page, ONNX Runtime,
// zxing-cpp, models, and the libraries of assay-opcua.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'

const [name, version, file] = process.argv.slice(2)
const run = (program, ...args) => execFileSync(program, args, { encoding: 'utf8' })
const sha256 = (path) => createHash('sha256').update(readFileSync(path)).digest('hex')
const checksums = (path) => [{ algorithm: 'SHA256', checksumValue: sha256(path) }]

const packages = []
function add(type, name, version, more = {}) {
  const purl = `pkg:${type}/${name.replace('@', '%40')}@${encodeURIComponent(version)}`
  packages.push({
    SPDXID: `SPDXRef-${packages.length}`,
    name,
    versionInfo: version,
    downloadLocation: 'NOASSERTION',
    filesAnalyzed: false,
    externalRefs: [
      { referenceCategory: 'PACKAGE-MANAGER', referenceType: 'purl', referenceLocator: purl },
    ],
    ...more,
  })
}

add('generic', name, version, { licenseDeclared: 'Apache-2.0', checksums: checksums(file) })
const build = JSON.parse(run('go', 'version', '-m', '-json', file))
add('golang', 'stdlib', build.GoVersion.replace(/^go/, ''))
for (const module of build.Deps) add('golang', module.Path, module.Version)
if (build.Deps.some((module) => module.Path === 'gocv.io/x/gocv')) {
  add(
    'deb/debian',
    'opencv',
    run('dpkg-query', '-W', '-f=${source:Version}', 'libopencv-core-dev'),
    { licenseDeclared: 'Apache-2.0', comment: 'core and imgproc, linked statically' },
  )
}
if (name === 'assay-opcua') {
  for (const [library, debian, licenseDeclared] of [
    ['libopen62541.so.1.4', 'libopen62541-1.4', 'MPL-2.0'],
    ['libmbedcrypto.so.16', 'libmbedcrypto16', 'Apache-2.0 OR GPL-2.0-or-later'],
    ['libmbedx509.so.7', 'libmbedx509-7', 'Apache-2.0 OR GPL-2.0-or-later'],
  ]) {
    const changelog = `${process.env.ASSAY_OPEN62541}/usr/share/doc/${debian}/changelog.Debian.gz`
    const [, debianVersion] = /\((.*?)\)/.exec(gunzipSync(readFileSync(changelog)))
    add('deb/debian', debian, debianVersion, {
      licenseDeclared,
      checksums: checksums(`bin/${library}`),
    })
  }
  add('generic', 'Opc.Ua.MachineVision.NodeSet2', '1.0.0', {
    licenseDeclared: 'MIT',
    checksums: checksums(`${process.env.ASSAY_OPEN62541}/vision/nodeset.xml`),
  })
}
if (name === 'assayd') {
  add('github/microsoft', 'onnxruntime', `v${process.env.ASSAY_ONNXRUNTIME_VERSION}`, {
    licenseDeclared: 'MIT',
    checksums: checksums('bin/libonnxruntime.so.1'),
  })
  add('github/zxing-cpp', 'zxing-cpp', `v${process.env.ASSAY_ZXING_VERSION}`, {
    licenseDeclared: 'Apache-2.0 AND BSD-3-Clause',
    checksums: checksums('bin/libZXing.so.4'),
  })
  for (const [path, entry] of Object.entries(
    JSON.parse(readFileSync('web/package-lock.json')).packages,
  )) {
    if (path && !entry.dev) {
      add('npm', path.split('node_modules/').pop(), entry.version, {
        licenseDeclared: entry.license,
      })
    }
  }
  const embedded = run(
    'go',
    'list',
    '-f',
    '{{range .EmbedFiles}}{{$.Dir}}/{{.}}\n{{end}}',
    './models/...',
  )
  for (const path of embedded.split('\n').filter((path) => path.endsWith('.onnx'))) {
    add('generic', path.slice(path.lastIndexOf('/models/') + 1), version, {
      checksums: checksums(path),
    })
  }
}

console.log(
  JSON.stringify(
    {
      spdxVersion: 'SPDX-2.3',
      dataLicense: 'CC0-1.0',
      SPDXID: 'SPDXRef-DOCUMENT',
      name: `${name}-${version}`,
      documentNamespace: `https://github.com/assay-vision/assay/spdx/${name}-${sha256(file)}`,
      creationInfo: {
        creators: ['Organization: The Assay Authors'],
        created: new Date(process.env.SOURCE_DATE_EPOCH * 1000).toISOString().replace('.000', ''),
      },
      packages,
      relationships: packages.map((p, i) => ({
        spdxElementId: i ? packages[0].SPDXID : 'SPDXRef-DOCUMENT',
        relationshipType: i ? 'CONTAINS' : 'DESCRIBES',
        relatedSpdxElement: p.SPDXID,
      })),
    },
    null,
    2,
  ),
)
