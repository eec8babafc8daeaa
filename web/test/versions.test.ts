import { expect, test } from 'vitest'
import { changedReferences, diffHunks } from '../src/console/versions/changes.ts'
import { parseProblem, sortModelFiles } from '../src/console/versions/modelFiles.ts'
import { words } from '../src/console/versions/i18n/words.en.ts'
import { describeChanges } from '../src/console/versions/words.ts'

test('a diff numbers its lines, and marks the words that changed', () => {
  const [hunk, ...more] = diffHunks('a: 1\r\nb: 2\r\nc: 3', 'a: 1\nb: 5\nc: 3\n', 1)
  expect(more).toEqual([])
  expect(hunk.map(({ kind, before, after }) => [kind, before, after])).toEqual([
    ['same', 1, 1],
    ['removed', 2, undefined],
    ['added', undefined, 2],
    ['same', 3, 3],
  ])
  const changed = hunk.flatMap((line) => line.words.filter((it) => it.changed))
  expect(changed.map((it) => it.text)).toEqual(['2', '5'])
  expect(diffHunks('a\nb\nc\nd\n', 'a\nb\nc\ne\n', Infinity)[0]).toHaveLength(5)
  expect(diffHunks('', 'a\n', 3)[0]).toMatchObject([{ kind: 'added', after: 1 }])
})

test('a reference image is replaced, added or removed', () => {
  const files = (digests: Record<string, string>) =>
    Object.entries(digests).map(([name, sha256]) => ({ name, sha256, data: '' }))
  expect(
    changedReferences(files({ a: '1', b: '2', c: '3' }), files({ a: '1', b: '4', d: '5' })),
  ).toEqual([
    { name: 'b', before: '2', after: '4' },
    { name: 'c', before: '3' },
    { name: 'd', after: '5' },
  ])
})

test('chosen files get the names of a model version', () => {
  const sort = (...paths: string[]) => {
    const sorted = sortModelFiles(
      paths.map((it) => ({
        name: it.split('/').at(-1)!,
        webkitRelativePath: it.includes('/') ? it : '',
      })),
    )
    if (typeof sorted === 'string') return sorted
    const names = ['model.onnx', 'model.onnx.data', 'golden/a.png']
    return [sorted.name, ...names.map((it) => sorted.files.get(it)?.name)]
  }
  expect(sort('Best v2.onnx', 'Best v2.onnx.data')).toEqual([
    'best-v2',
    'Best v2.onnx',
    'Best v2.onnx.data',
    undefined,
  ])
  const version = ['model.yaml', 'model.int8.onnx', 'model.onnx', 'golden/a.png']
  expect(sort(...version.map((it) => `net/2/${it}`))).toEqual([
    'net',
    'model.onnx',
    undefined,
    'a.png',
  ])
  expect(sort('net/1/model.yaml', 'net/2/model.yaml')).toBe('several')
  expect(sort('a.onnx', 'b.onnx')).toBe('several')
  expect(sort('best.pt')).toBe('noGraph')
  expect(parseProblem('model.yaml:12: labels: none')).toEqual({ line: 12, message: 'labels: none' })
})

const washer = `name: washer
regions:
  - {name: rim, tool: rim, box: [0, 0, 90, 90]}
tools:
  rim: {gauge: {measure: diameter, unit: mm, nominal: 23.67, tolerance: 0.03}}
`

test.each([
  ['a tolerance', washer.replace('0.03', '0.05'), ['rim: tolerance 0.03 → 0.05 mm']],
  ['a comment', `${washer}# checked\n`, []],
  ['a key without a word', `${washer}new_key: true\n`, ['new key not set → on']],
  [
    'a nested key',
    `${washer}release: {approver: other}\n`,
    ['release rule: approver not set → other'],
  ],
  [
    'a moved region',
    washer.replace('[0, 0', '[5, 0'),
    ['rim: position (0, 0, 90, 90) → (5, 0, 90, 90) px'],
  ],
  [
    'a region before the others',
    washer.replace('regions:', 'regions:\n  - {name: b, tool: rim}'),
    ['Adds the box “b”'],
  ],
  [
    'a rollback to a model',
    'name: washer\nmodel: dummy\nclasses: {"*": {review_at: 0.5}}',
    [
      'Removes the check “rim” (23.67 ± 0.03 mm)',
      'Adds the check of the whole image by the model “dummy”',
    ],
  ],
])('a change is said in words: %s', (_, yaml, sentences) => {
  const changes = describeChanges({ yaml: washer, templates: [] }, { yaml, templates: [] }, words)
  expect(changes.map(({ text }) => text)).toEqual(sentences)
})

test('a caliper’s threshold has the editor’s word, and the marks of image limits are no change', () => {
  const version = (n: number) => ({
    yaml: `{image: {min_contrast: ${n}, proposed: {min_mean: ${n}}},
      tools: {level: {gauge: {caliper: {min_contrast: ${n}}}}}}`,
    templates: [],
  })
  expect(describeChanges(version(20), version(30), words).map(({ text }) => text)).toEqual([
    'image: lowest contrast 20 → 30',
    'level, calipers: threshold 20 → 30',
  ])
})
