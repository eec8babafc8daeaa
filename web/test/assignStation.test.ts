import { afterEach, expect, test, vi } from 'vitest'
import { assignStation } from '../src/console/teach/api.ts'

afterEach(() => void vi.unstubAllGlobals())

/** Assigns the product "cover" to a station that has this job order, and returns the orders that were sent. */
async function assign(job?: object) {
  const sent: unknown[] = []
  vi.stubGlobal('fetch', async (url: string, { method, body }: RequestInit) => {
    expect(url).toBe('/v1/job?line=L1&station=S1')
    if (method === 'PUT') sent.push(JSON.parse(body as string))
    return Response.json({ job })
  })
  const other = await assignStation({ line: 'L1', station: 'S1' }, 'cover', 'eve')
  return { other, sent }
}

const lot = { lot: 'A7', workOrder: 'W3', product: 'P9', expected: 500, expiry: '2029-01-31' }

test('a station without a job order gets the new product', async () => {
  expect(await assign()).toEqual({ sent: [{ recipe: 'cover', by: 'eve', base: 0 }] })
})

test.each(['', 'cover'])('a job order with the recipe "%s" keeps its lot', async (recipe) => {
  expect(await assign({ ...lot, recipe, by: 'mes', count: 4 })).toEqual({
    sent: [{ ...lot, recipe: 'cover', by: 'eve', base: 4 }],
  })
})

test('a job order that names another recipe is not replaced', async () => {
  expect(await assign({ ...lot, recipe: 'bottle' })).toEqual({ other: 'bottle', sent: [] })
})
