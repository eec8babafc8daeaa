import { afterEach, expect, test, vi } from 'vitest'
import { apiURL, call, longCall, nonEmpty } from '../src/api/routes.ts'
import { toForm } from '../src/console/products/try/api.ts'

afterEach(() => vi.unstubAllGlobals())

test('a path parameter stays one segment, and an empty query has no question mark', () => {
  const path = { name: 'a/b?c $&', revision: 0 }
  expect(apiURL('/v1/recipes/{name}/revisions/{revision}', { path, query: undefined })).toBe(
    '/v1/recipes/a%2Fb%3Fc%20%24%26/revisions/0',
  )
})

test('a query follows the filter, keeps its order, repeats arrays and omits absent values', () => {
  const url = apiURL('/v1/results', {
    filter: new URLSearchParams({ serial: 'a+b&c' }),
    query: { verdict: ['fail', 'review'], lot: undefined, to: null, open: false, page_token: '' },
  })
  expect(url).toBe(
    '/v1/results?serial=a%2Bb%26c&verdict=fail&verdict=review&open=false&page_token=',
  )
  expect(apiURL('/v1/results', { query: nonEmpty({ lot: '', line: 'L' }) })).toBe(
    '/v1/results?line=L',
  )
})

test('a call sends an object as JSON, a form as it is, and otherwise no body', async () => {
  const sent: unknown[] = []
  vi.stubGlobal('fetch', async (url: string, { method, body }: RequestInit) => {
    sent.push([method, url, body])
    return Response.json({})
  })
  const form = new FormData()
  await call('POST /v1/drafts/{id}/discard', { path: { id: 'd' }, body: { by: 'eve' } })
  await call('POST /v1/try', { body: form })
  await call('GET /v1/me')
  expect(sent).toEqual([
    ['POST', '/v1/drafts/d/discard', '{"by":"eve"}'],
    ['POST', '/v1/try', form],
    ['GET', '/v1/me', undefined],
  ])
})

/** Never run: tsc fails if it accepts one of these. */
export async function mistakes() {
  const extra = { line: 'L', page_size: 1 }
  // @ts-expect-error no such method
  await call('PUT /v1/me')
  // @ts-expect-error the path is missing
  apiURL('/v1/drafts/{id}')
  // @ts-expect-error an unknown parameter, in a variable
  apiURL('/v1/stations/frames', { query: nonEmpty(extra) })
  // @ts-expect-error the route takes no parameters
  apiURL('/v1/me', { query: extra })
  // @ts-expect-error no such enum value
  apiURL('/v1/results', { query: { verdict: ['good'] } })
  // @ts-expect-error the body is missing
  await call('POST /v1/stations', {})
  // @ts-expect-error an unknown field, in a variable
  await call('POST /v1/stations', { body: extra })
  // @ts-expect-error an unknown field of a nested message
  await call('POST /v1/containments', { body: { scope: { line: 'L', batch: '' } } })
  // @ts-expect-error an unknown field in the request of a form
  await longCall('POST /v1/try', { body: toForm({ product: '' }, []) })
  // @ts-expect-error the answer has no such field
  return (await call('GET /v1/me')).recipes
}
