import { Plus } from 'lucide-react'
import { useState } from 'react'
import { useApp } from '../../app/context.ts'
import type { ViewProps } from '../../app/views.ts'
import { usePolled } from '../../ui/hooks.ts'
import type { ListProductsResponse } from '../../wire.gen.ts'
import { api } from './api.ts'
import { NewProduct } from '../teach/NewProduct.tsx'
import { ProductDetails } from './ProductDetails.tsx'
import './style.css'

export default function ProductsView({ route, operator }: ViewProps) {
  const { t } = useApp()
  const shown = true
  const [changes, setChanges] = useState(0)
  const [list, setList] = useState<ListProductsResponse>()
  const { error } = usePolled(
    async () => {
      if (shown) setList(await api.list())
    },
    30_000,
    `${shown} ${changes} ${operator}`,
  )
  const changed = () => setChanges((n) => n + 1)
  const name = route.path
  const drafting = route.params.new !== undefined || (!name && list?.products.length === 0)
  const product = drafting
    ? undefined
    : list?.products.find((listed) => !name || listed.model.name === name)
  return (
    <main className="products" hidden={!shown}>
      <nav aria-label={t.products.title}>
        <a className="button-secondary" href="#products?new" aria-current={drafting}>
          <Plus size={17} />
          {t.products.newProduct}
        </a>
        {list?.products.map((listed) => (
          <a
            key={listed.model.name}
            className="list-item"
            href={`#products/${listed.model.name}`}
            aria-current={listed === product}
          >
            <b>{listed.model.name}</b>
            <span className="item-row">
              {t.products.version(listed.model.version) +
                (listed.proposal ? ` · ${t.products.proposalWaits}` : '')}
            </span>
          </a>
        ))}
        <p className="error" role="alert">
          {error}
        </p>
      </nav>
      {list && drafting && (
        <div className="sheet">
          <h1>{t.products.newProduct}</h1>
          <NewProduct
            onCreated={(created) => {
              changed()
              location.hash = `products/${created}`
            }}
          />
        </div>
      )}
      {product && (
        <ProductDetails
          key={product.model.name}
          shown={shown}
          product={product}
          operator={operator}
          onChanged={changed}
        />
      )}
      {shown && !product && !(list && drafting) && (
        <div className="empty-state">
          <h1>{list ? t.products.notActiveYet(name) : t.loading}</h1>
        </div>
      )}
    </main>
  )
}
