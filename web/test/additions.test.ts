import { afterEach, expect, test, vi } from 'vitest'
import {
  addImages,
  additionsOf,
  changeImages,
  isDue,
  uploadImages,
} from '../src/console/collection/additions.ts'

afterEach(() => void vi.unstubAllGlobals())

/** Uploads two frames, of which the first gets an error with this status. */
async function upload(product: string, status: number) {
  vi.stubGlobal('fetch', async (_: string, { body }: { body: string }) =>
    body.includes('first')
      ? Response.json({ message: 'no' }, { status })
      : Response.json({ leftOut: [] }),
  )
  const images = [{ result: 'first' }, { result: 'second' }]
  addImages(product, images, {})
  changeImages(product, images, 'good')
  await uploadImages(product, 'eve')
  return additionsOf(product)
}

test('a refused frame is named, and the next one is uploaded', async () => {
  expect(await upload('refused', 409)).toMatchObject({
    all: [{ image: { stored: { item: 'second' } } }],
    rejected: ['first: no'],
    error: undefined,
  })
})

test('a temporary error keeps the frames for another try', async () => {
  const { all, error, rejected } = await upload('busy', 503)
  expect([all.filter(isDue).length, error, rejected]).toEqual([2, 'no', []])
})
