import { afterEach, expect, test, vi } from 'vitest'
import {
  addImages,
  additionsOf,
  changeImages,
  isDue,
  uploadImages,
} from '../src/console/collection/additions.ts'

afterEach(() => void vi.unstubAllGlobals())

/** Uploads a bad frame and a good one, of which the first gets an error with this status. */
async function upload(product: string, status: number) {
  vi.stubGlobal('fetch', async (_: string, { body }: { body: string }) =>
    body.includes('first')
      ? Response.json({ code: 9, message: 'not now' }, { status })
      : Response.json({ leftOut: [] }),
  )
  const images = [{ result: 'first' }, { result: 'second' }]
  await addImages(product, images, {})
  changeImages(product, [images[0]], 'bad')
  changeImages(product, [images[1]], 'good')
  await uploadImages(product, 'eve')
  return additionsOf(product)
}

test('a refused frame is named, and the next one is uploaded', async () => {
  expect(await upload('refused', 409)).toMatchObject({
    all: [{ image: { stored: { item: 'second' } } }],
    rejected: ['first: not now'],
    error: undefined,
  })
})

test('a temporary error keeps the frames for another try', async () => {
  const { all, error, rejected } = await upload('busy', 503)
  expect([all.filter(isDue).length, error, rejected]).toEqual([2, 'not now', []])
})

test('a label makes a file or a setup frame an image for teaching, but no frame from the line', async () => {
  const file = () => ({ file: new File([], 'a.png') })
  const images = [file(), file(), { result: 'setup', isSetup: true }, { result: 'line' }]
  await addImages('uses', images, {})
  const uses = () => additionsOf('uses').all.map(({ item }) => item.use?.replace('IMAGE_USE_', ''))
  expect(uses()).toEqual([undefined, undefined, undefined, undefined])
  changeImages('uses', [images[1]], 'testing')
  changeImages('uses', images, 'good')
  expect(uses()).toEqual(['TEACHING', 'TESTING', 'TEACHING', undefined])
})

test('a frame that is added for teaching keeps its use if it has a label or is reserved', async () => {
  const items = [
    { id: 'decided', kind: 'TEST_KIND_FALSE_CALL' },
    { id: 'reserved', kind: 'TEST_KIND_UNDECIDED', use: 'IMAGE_USE_TESTING' },
    { id: 'new', kind: 'TEST_KIND_UNDECIDED' },
  ]
  const moved: string[] = []
  vi.stubGlobal('fetch', async (_: string, init?: { body?: string }) => {
    const request = JSON.parse(init?.body ?? '{}')
    if (request.use) moved.push(...request.items)
    return Response.json({ items, leftOut: [], nextPageToken: '' })
  })
  const frames = items.map(({ id }) => ({ result: id }))
  await addImages('frames', frames, { label: 'good', use: 'IMAGE_USE_TEACHING' })
  await uploadImages('frames', 'eve')
  expect(moved).toEqual(['new'])
})
