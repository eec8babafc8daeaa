// Prints the SPDX 2.3 bill of materials of the programs in a folder:
//
//     node scripts/sbom.mjs NAME VERSION FOLDER
//
// Scanners see only their Go modules. This adds the C libraries, the page and the models.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFileSync, readdirSync } from 'node:fs'
import { basename } from 'node:path'
import { env } from 'node:process'
import { gunzipSync } from 'node:zlib'

const [name, version, folder] = process.argv.slice(2)
const files = readdirSync(folder, { recursive: true }).sort()
const programs = files.filter((file) => /^assay[^/]*$/.test(file))
const run = (program, ...args) => execFileSync(program, args, { encoding: 'utf8' })
const sha256 = (data) => createHash('sha256').update(data).digest('hex')
const checksums = (path) => [{ algorithm: 'SHA256', checksumValue: sha256(readFileSync(path)) }]
function shipped(name) {
  const file = files.find((file) => basename(file) === name)
  return { packageFileName: file, checksums: checksums(`${folder}/${file}`) }
}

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

// A Debian package that is unpacked under root.
function addDebian(root, name, licenseDeclared, more) {
  const changelog = `${root}/usr/share/doc/${name}/changelog.Debian.gz`
  const [, version] = /\((.*?)\)/.exec(gunzipSync(readFileSync(changelog)))
  add('deb/debian', name, version, { licenseDeclared, ...more })
}

add('generic', name, version, { licenseDeclared: 'Apache-2.0' })
const modules = new Map()
for (const program of programs) {
  add('generic', program, version, { licenseDeclared: 'Apache-2.0', ...shipped(program) })
  const build = JSON.parse(run('go', 'version', '-m', '-json', `${folder}/${program}`))
  modules.set('stdlib', build.GoVersion.replace(/^go/, ''))
  for (const module of build.Deps) modules.set(module.Path, module.Version)
}
for (const [path, version] of modules) add('golang', path, version)
if (modules.has('gocv.io/x/gocv')) {
  for (const [debian, license] of [
    ['libopencv-core-dev', 'Apache-2.0'],
    ['libopencv-imgproc-dev', 'Apache-2.0'],
    ['libjpeg62-turbo-dev', 'IJG AND BSD-3-Clause AND Zlib'],
    ['libpng-dev', 'libpng-2.0'],
    ['zlib1g-dev', 'Zlib'],
  ]) {
    addDebian(env.ASSAY_SYSROOT, debian, license, { comment: 'linked statically' })
  }
  addDebian(env.ASSAY_SYSROOT, 'libtbb12', 'Apache-2.0', shipped('libtbb.so.12'))
}
if (programs.includes('assay-video')) {
  for (const library of files.filter((file) => /^video\/lib(av|sw)/.test(file))) {
    add('generic', 'ffmpeg', basename(env.ASSAY_FFMPEG), {
      licenseDeclared: 'LGPL-2.1-or-later',
      ...shipped(basename(library)),
    })
  }
}
if (programs.includes('assay-opcua')) {
  for (const [library, debian, license] of [
    ['libopen62541.so.1.4', 'libopen62541-1.4', 'MPL-2.0'],
    ['libmbedcrypto.so.16', 'libmbedcrypto16', 'Apache-2.0 OR GPL-2.0-or-later'],
    ['libmbedx509.so.7', 'libmbedx509-7', 'Apache-2.0 OR GPL-2.0-or-later'],
  ]) {
    addDebian(env.ASSAY_OPEN62541, debian, license, shipped(library))
  }
  add('generic', 'Opc.Ua.MachineVision.NodeSet2', '1.0.0', {
    licenseDeclared: 'MIT',
    checksums: checksums(`${env.ASSAY_OPEN62541}/vision/nodeset.xml`),
  })
}
if (programs.includes('assayd')) {
  add('github/microsoft', 'onnxruntime', `v${env.ASSAY_ONNXRUNTIME_VERSION}`, {
    licenseDeclared: 'MIT',
    ...shipped('libonnxruntime.so.1'),
  })
  add('github/zxing-cpp', 'zxing-cpp', `v${env.ASSAY_ZXING_VERSION}`, {
    licenseDeclared: 'Apache-2.0 AND BSD-3-Clause',
    ...shipped('libZXing.so.4'),
  })
  add('generic', 'dinov2-small', version, {
    licenseDeclared: 'Apache-2.0',
    comment: 'the first 10 layers of facebook/dinov2-small, as ONNX',
    ...shipped('dinov2-small.onnx'),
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
      documentNamespace: `https://github.com/assay-vision/assay/spdx/${name}-${sha256(JSON.stringify(packages))}`,
      creationInfo: {
        creators: ['Organization: The Assay Authors'],
        created: new Date(env.SOURCE_DATE_EPOCH * 1000).toISOString().replace('.000', ''),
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
