// The form of a new product reads the same folders as "assay teach".
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { GetTestSetResponse } from '../src/wire.gen.ts'
import { expect, test } from './support/fixtures.ts'
import { chooseGrade, filesIn, submit, teachingHash } from './support/teaching.ts'

test.use({
  nodeSetup: {
    async prepare(node) {
      await node.cli(['render', '--covers', 'covers'])
    },
  },
  viewport: { width: 1440, height: 900 },
})

test('a YOLO export gives labels, boxes and test images, and unknown folders are refused', async ({
  node,
  page,
  review,
}) => {
  const good = filesIn(node.path('covers', 'good'))
  const bad = filesIn(node.path('covers', 'defective'))
  const place = (name: string) => {
    mkdirSync(dirname(node.path(name)), { recursive: true })
    return node.path(name)
  }
  const addYOLO = (split: string, name: string, image: string, text?: string) => {
    copyFileSync(image, place(`yolo/images/${split}/${name}.jpg`))
    if (text !== undefined) writeFileSync(place(`yolo/labels/${split}/${name}.txt`), text)
  }
  good.slice(0, 5).forEach((image, i) => addYOLO('train', `a${i}`, image, ''))
  addYOLO('train', 'b', bad[0], '0 0.5 0.5 0.25 0.25\n')
  addYOLO('train', 'unlisted', bad[1])
  addYOLO('val', 'c', good[5], '')
  writeFileSync(place('yolo/data.yaml'), 'names: [crack]\n')
  copyFileSync(good[0], place('castings/ok_front/1.jpg'))
  copyFileSync(bad[0], place('castings/def_front/1.jpg'))

  await review.open(node, { hash: teachingHash('cover') })
  const folder = page.getByLabel('Folder of good parts')
  const tiles = page.locator('.teach-tiles li')
  await folder.setInputFiles(node.path('castings'))
  await expect(page.getByText('says neither good nor bad')).toBeVisible()
  await expect(tiles).toHaveCount(0)

  await folder.setInputFiles(node.path('yolo'))
  await review.button('They mark defects').click()
  await expect(tiles).toHaveCount(7)
  await expect(page.locator('.teach-tiles li.is-bad')).toHaveCount(1)
  await expect(page.getByText(/unlisted\.jpg: not listed/)).toBeVisible()
  await expect(tiles.last()).toContainText('Reserved for testing')

  await chooseGrade(review, 'fast')
  await submit(review, 'Teach')
  await expect(page.getByRole('button', { name: 'Create and test' })).toBeVisible()
  const { items } = await node.get<GetTestSetResponse>('/v1/testsets/cover')
  const described = items.map(
    (it) => `${it.file} ${it.kind} ${it.use} ${it.class}${it.boxes.length}`,
  )
  expect(described).toHaveLength(7)
  expect(described).toContain('b.jpg TEST_KIND_DEFECT IMAGE_USE_TEACHING crack1')
  expect(described).toContain('c.jpg TEST_KIND_GOOD IMAGE_USE_TESTING 0')
})
