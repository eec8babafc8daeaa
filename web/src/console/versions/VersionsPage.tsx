import { useState, type ComponentType } from 'react'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import type { ViewProps } from '../../app/views.ts'
import { canChangeRecipes } from '../../auth/api.ts'
import { ErrorText, Note, Page, SideList, Status, Tabs } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import {
  isOpen,
  isRetirement,
  linkTo,
  modelLabels,
  productsOf,
  tabs,
  type Change,
  type Product,
  type Tab,
  type TabProps,
  type User,
} from './api.ts'
import { Containments } from './Containments.tsx'
import { Models } from './Models.tsx'
import { Replays } from './Replays.tsx'
import { ProductActions, Revisions } from './Revisions.tsx'
import './style.css'
import { TestSets } from './TestSets.tsx'
import { texts } from './texts.ts'

const contents: Record<Tab, ComponentType<TabProps>> = {
  revisions: Revisions,
  replays: Replays,
  tests: TestSets,
  models: Models,
  containment: Containments,
}

function useProducts() {
  const recipes = useResource(apiURL('/v1/recipes'))
  const revisions = useResource(apiURL('/v1/recipes/revisions'))
  const drafts = useResource(apiURL('/v1/drafts', { query: { all: true, page_size: 1000 } }))
  const [warning, setWarning] = useState<string>()
  const all = [recipes, revisions, drafts]
  return {
    products:
      recipes.value &&
      revisions.value &&
      drafts.value &&
      productsOf(recipes.value.recipes, revisions.value.revisions, drafts.value.drafts),
    error: all.find((it) => it.error)?.error,
    warning,
    reload: (change?: Change) => {
      setWarning((change?.revision ?? change?.activation)?.warning)
      all.forEach((it) => it.reload())
    },
  }
}

function ProductState({ product }: { product: Product }) {
  const text = useTexts(texts)
  const [latest] = product.revisions
  const drafts = product.drafts.filter(isOpen).length
  let state = text.notReleased
  if (latest) state = isRetirement(latest) ? text.retired : text.revision(latest.number)
  return (
    <>
      <span>{state}</span>
      {drafts > 0 && <Status tone="warning">{text.openDrafts(drafts)}</Status>}
    </>
  )
}

/** "#versions/PRODUCT/TAB", or "#versions?models" for the models of all products. */
export default function VersionsPage({ route, identity, operator }: ViewProps) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { products, error, warning, reload } = useProducts()
  const warningNote = warning && (
    <Note tone="warning">
      <p lang="en">{warning}</p>
    </Note>
  )
  const { params } = route
  const user: User = {
    identity,
    by: operator,
    canChange: canChangeRecipes(identity),
    seesReports: !identity.lines?.length,
  }

  const [named, tabName] = route.path.split('/')
  const allModels = !named && ('models' in params || 'upload' in params || products?.length === 0)
  const name = allModels ? undefined : named || products?.[0]?.name
  const side = (
    <SideList
      label={text.products}
      links={[
        ...(products ?? []).map((it) => ({
          href: linkTo(it.name),
          title: it.name,
          current: it.name === name,
          detail: <ProductState product={it} />,
        })),
        { href: '#versions?models', title: text.allModels, current: allModels },
      ]}
    />
  )
  if (allModels) {
    return (
      <Page className="versions" title={text.allModels} summary={text.models.summary} side={side}>
        {products?.length === 0 && <Note tone="neutral">{text.noProducts}</Note>}
        {warningNote}
        <Models user={user} params={params} products={products} reload={reload} />
      </Page>
    )
  }

  // A draft that was just saved, or a closed one, may be of a product that the lists lack.
  const product =
    products?.find((it) => it.name === name) ??
    (products && name && params.draft ? { name, revisions: [], drafts: [] } : undefined)
  if (!product) {
    return (
      <Page className="versions" title={name ?? text.title} side={side}>
        <ErrorText error={error} />
        {!error && <p className="muted">{products ? text.unknownProduct : t.loading}</p>}
      </Page>
    )
  }

  const tab = tabs.find((it) => it === tabName) ?? 'revisions'
  const Content = contents[tab]
  const props = { product, user, params, reload }
  const [latest] = product.revisions
  const models = modelLabels(product.recipe?.model).join(', ')
  let summary = text.summary.notReleased
  if (isRetirement(latest)) summary = text.summary.retired
  else if (latest && models) summary = text.summary.activeWith(latest.number, models)
  else if (latest) summary = text.summary.active(latest.number)
  return (
    <Page
      className="versions"
      title={product.name}
      summary={summary}
      side={side}
      actions={<ProductActions key={product.name} {...props} />}
    >
      <Tabs
        label={text.sections}
        links={tabs.map((it) => ({
          href: linkTo(product.name, it),
          title: text.tabs[it],
          current: it === tab,
        }))}
      />
      <ErrorText error={error} />
      {warningNote}
      <Content key={product.name} {...props} />
    </Page>
  )
}
