import { Plus } from 'lucide-react'
import { useState } from 'react'
import { useStation } from '../app/context.ts'
import type { ListProducts } from '../wire.ts'
import { api } from './api.ts'
import { usePolled, useText } from '../ui/hooks.ts'
import { NewProduct, type Created } from './NewProduct.tsx'
import { ProductView } from './ProductDetails.tsx'

/** The engineer's tab. It stays mounted while hidden, so that a draft or a running request outlasts a look at the queue. */
export function Products({ route, who }: { route?: string; who: string }) {
  const p = useText(),
    { t } = useStation(),
    shown = route !== undefined
  const [changes, setChanges] = useState(0),
    [created, setCreated] = useState<Created>()
  const [list, setList] = useState<ListProducts>(),
    [selected, setSelected] = useState('products')
  if (shown && route !== selected) setSelected(route)
  const { error } = usePolled(
    async () => {
      if (shown) setList(await api.list())
    },
    30_000,
    `${shown} ${changes} ${who}`,
  )
  const changed = () => setChanges((n) => n + 1)
  const name = selected.split('/')[1],
    drafting = selected === 'products+' || (!name && list?.products.length === 0)
  const product = drafting ? undefined : list?.products.find((o) => !name || o.model.name === name)
  return (
    <main className="products" hidden={!shown}>
      <nav aria-label={p.products}>
        <a className="plain" href="#products+" aria-current={drafting}>
          <Plus size={17} />
          {p.newProduct}
        </a>
        {list?.products.map((o) => (
          <a
            key={o.model.name}
            className="item"
            href={`#products/${o.model.name}`}
            aria-current={o === product}
          >
            <b>{o.model.name}</b>
            <span className="l">
              {p.version(o.model.version) + (o.proposal ? ` · ${p.proposalWaits}` : '')}
            </span>
          </a>
        ))}
        <p className="error" role="alert">
          {error}
        </p>
      </nav>
      {list && (
        <NewProduct
          key={`after ${created?.name}`}
          shown={shown && drafting}
          who={who}
          refusal={list.cannotCreate}
          onCreated={(c) => {
            setCreated(c)
            changed()
            location.hash = `products/${c.name}`
          }}
        />
      )}
      {product && (
        <ProductView
          key={product.model.name}
          shown={shown}
          product={product}
          who={who}
          onChanged={changed}
          created={created?.name === product.model.name ? created : undefined}
        />
      )}
      {shown && !product && !(list && drafting) && (
        <div className="idle">
          <h1>{list ? p.notInForce(name) : t.loading}</h1>
        </div>
      )}
    </main>
  )
}
