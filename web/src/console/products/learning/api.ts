// The node's API for taught products. Names and meaning: proto/assay/v1/products.proto.
import { call, longCall } from '../../../api/routes.ts'

export const api = {
  lineRates: async (name: string) => {
    const { products } = await call('GET /v1/products', { query: { rates_of: name } })
    return products.flatMap((product) => product.lineRates)
  },
  learn: async (name: string, by: string, signal: AbortSignal) =>
    (await longCall('POST /v1/products/{name}/learn', { path: { name }, body: { by }, signal }))
      .report,
  /** A reason overrides the gate's objection that confirmed defects would pass. */
  activate: (name: string, version: string, by: string, reason = '') =>
    longCall('POST /v1/products/{name}/activate', {
      path: { name },
      body: { version, by, reason, override: reason !== '' },
    }),
}
