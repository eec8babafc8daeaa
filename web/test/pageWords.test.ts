import { expect, test } from 'vitest'
import { keys } from '../src/problems/i18n/keys.en.ts'
import { formatCameraSettings, inPageWords, withoutKeys } from '../src/problems/pageWords.ts'
import { versionOf } from '../src/state/versions.ts'
import type { Release } from '../src/wire.gen.ts'
import { brokenRules, notations, recipePaths, wordFaults } from './wording.ts'

const faultsOf = (text: string) => [...brokenRules(notations, text), ...wordFaults(text)]

test('every key of a recipe has a word, and is replaced alone and in its path', () => {
  const names = recipePaths.flatMap((path) => path.match(/[a-z]\w*/g)!)
  expect(names).toContain('min_area_px')
  expect(names.filter((name) => !keys[name])).toEqual([])
  const paths = recipePaths.map((path) => path.replaceAll('NAME', 'cap').replaceAll('[]', '[0]'))
  const shown = [...names, ...paths].map((key) => inPageWords(`correct ${key}.`))
  expect(shown.filter((text) => /[_[]|\.\w/.test(text))).toEqual([])
})

test.each([
  ['keep it below twice min_area_px', 'keep it below twice “smallest object”'],
  ['tools.cap.count.max: too low', '“maximum” of check cap: too low'],
  ['regions[2].repeat.rows: too many', '“rows” of box 3: too many'],
  [
    'reference.symmetry: set align to rigid or none, or remove the regions',
    '“symmetry”: set “how the part is found” to edges or none, or remove the boxes',
  ],
  ['A frame of recipe "tool" needs gum@12.', 'An image of product "tool" needs gum (version 12).'],
  ["the recipe's tool frame isn't ready", "the product's check “frame” isn't ready"],
])('a message is shown in the words of the page: %s', (message, shown) => {
  expect(faultsOf(message)).not.toEqual([])
  expect(inPageWords(message)).toBe(shown)
  expect(inPageWords(shown)).toBe(shown)
  expect(faultsOf(shown)).toEqual([])
})

test.each([
  "run 'assay recipes apply --tool a', or assay collection add",
  'open /data/recipes/frame-1.png, C:\\tools\\a, image.png or classes.txt',
  'rtsp://admin@10.0.0.1 cannot align my_part: set images.budget or constructor.name',
])('commands, files and names stay as they are: %s', (message) => {
  expect(inPageWords(message)).toBe(message)
})

test('the reason of a change keeps the words of its author', () => {
  expect(withoutKeys('review_at 0.4: the tool is worn')).toBe(
    '“review threshold” 0.4: the tool is worn',
  )
})

test('camera settings are shown without their keys', () => {
  expect(formatCameraSettings('exposure_us=12.5 gain=2', 'zh')).toBe('曝光时间 12.5 µs · 增益 2')
})

test('a result names the version of its product, which is not the revision of its recipe', () => {
  const model = (version: string) => ({ name: 'gum', version })
  const release = (number: number, revision: number, version: string) =>
    ({ number, revision, models: [model(version)], time: `2027-0${number}-01` }) as Release
  // Version 2 brought a new model, version 3 rolled it back, and version 4 changed a check.
  const releases = [release(4, 2, '1'), release(3, 1, '1'), release(2, 1, '2'), release(1, 1, '1')]
  expect(versionOf(releases, 1, model('1'), '2027-01-15')).toBe(1)
  expect(versionOf(releases, 1, { name: 'print+gum', version: '1+2' }, '2027-03-15')).toBe(2)
  expect(versionOf(releases, 1, model('1'), '2027-03-15')).toBe(3)
  expect(versionOf(releases, 2, null)).toBe(4)
  expect(versionOf(releases, 2, model('2'))).toBeUndefined()
})
