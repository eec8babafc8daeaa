import { sampleProduct, type StationKey } from './api.ts'
import { TeachProduct } from './TeachProduct.tsx'

/** Teaches the product that the URL names. */
export function NewProduct(props: {
  station?: StationKey
  rendered?: boolean
  onCreated(name: string): void
}) {
  const name = new URLSearchParams(location.hash).get('name') ?? sampleProduct
  return <TeachProduct name={name} {...props} />
}
