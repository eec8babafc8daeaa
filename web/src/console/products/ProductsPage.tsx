import { Plus } from 'lucide-react'
import { Activity, useEffect, useState } from 'react'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import type { Params } from '../../app/route.ts'
import type { ViewProps } from '../../app/views.ts'
import { canChangeRecipes } from '../../auth/api.ts'
import { ChangeWarnings, WarningList, type Changed } from '../../problems/Warnings.tsx'
import { useLatest } from '../../ui/hooks.ts'
import { BoxQuestion } from '../collection/BoxQuestion.tsx'
import { NewProduct } from '../start/NewProduct.tsx'
import { ErrorText, Page } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import {
  go,
  historiesOf,
  linkTo,
  type Change,
  type RecipeHistory,
  type User,
} from '../versions/api.ts'
import { texts as versionTexts } from '../versions/i18n/index.ts'
import { Models } from '../versions/Models.tsx'
import { editKey, isUnsaved, useHistories } from './editor/edits.ts'
import { texts } from './i18n/index.ts'
import { ProductPage } from './ProductPage.tsx'
import { ProductList } from './ProductList.tsx'
import './style.css'

/** The node reads many decisions for the list of taught models. Milliseconds. */
const slowly = 30_000

const withoutHistory = (name: string): RecipeHistory => ({ name, revisions: [], drafts: [] })

/** All products with their revisions and drafts. While the database is away, the node still lists the active ones. */
function useProducts(canChange: boolean) {
  const recipes = useResource(apiURL('/v1/recipes'))
  const revisions = useResource(apiURL('/v1/recipes/revisions'))
  const drafts = useResource(apiURL('/v1/drafts', { query: { all: true, page_size: 1000 } }))
  const taught = useResource(canChange ? apiURL('/v1/products') : undefined, slowly)
  const unfinished = useResource(canChange ? apiURL('/v1/unfinished-products') : undefined)
  const [changed, setChanged] = useState<Changed | null>()
  const lists = [recipes, revisions, drafts, ...(canChange ? [unfinished] : [])]
  const loaded = lists.every((it) => it.value ?? it.error) ? recipes.value : undefined
  return {
    products:
      loaded &&
      historiesOf(loaded.recipes, revisions.value?.revisions ?? [], drafts.value?.drafts ?? []),
    taught,
    unfinished: unfinished.value?.products ?? [],
    error: lists.find((it) => it.error)?.error,
    changed,
    warnings: recipes.value?.codedProblems ?? [],
    reload(change?: Change) {
      setChanged(change?.revision)
      for (const it of [...lists, taught]) it.reload()
    },
  }
}

/** The list at "#products", one product at "#products/NAME[/TAB]", "#products?new" and "#products?models". */
export default function ProductsPage({ route, identity, operator }: ViewProps) {
  const { t } = useApp()
  const text = useTexts(texts)
  const versionText = useTexts(versionTexts)
  const canChange = canChangeRecipes(identity)
  const user: User = { identity, by: operator, canChange, seesReports: !identity.lines?.length }
  const { products, taught, unfinished, error, changed, warnings, reload } = useProducts(canChange)

  const unsaved = Object.entries(useHistories()).flatMap(([key, history]) => {
    const [, product] = JSON.parse(key) as string[]
    return isUnsaved(history) && key === editKey(identity.name, product) ? [product] : []
  })
  const edited = [...unsaved, ...unfinished.map((it) => it.name)]
  const find = (wanted: string) =>
    products?.find((it) => it.name === wanted) ?? withoutHistory(wanted)
  const names = [...new Set([...(products ?? []).map((it) => it.name), ...edited])]

  const { params } = route
  const [name, tab] = route.path.split('/')
  const showsNew = !name && canChange && 'new' in params
  const showsModels = !name && ('models' in params || 'upload' in params)
  const showsList = !name && !showsNew && !showsModels
  const isEmpty = showsList && canChange && products && names.length === 0
  useEffect(() => {
    if (isEmpty) location.replace('#products?new')
  }, [isEmpty])

  // The form keeps what it has while the engineer looks at another product.
  const [formParams, setFormParams] = useState<Params>()
  if (showsNew && formParams !== params) setFormParams(params)
  const [finishedParams, setFinishedParams] = useState<Params>()
  const latestParams = useLatest(formParams)
  const leaveForm = (link: string) => {
    go(link)
    setFinishedParams(latestParams.current)
  }

  const notes = (
    <>
      <ErrorText error={error} />
      <ChangeWarnings of={changed} />
      <WarningList warnings={warnings} />
    </>
  )
  const actions = (
    <>
      <a className="button-secondary" href="#products?models">
        {versionText.allModels}
      </a>
      {canChange && (
        <a className="button-primary" href="#products?new">
          <Plus size={17} aria-hidden />
          {text.newProduct}
        </a>
      )}
    </>
  )
  return (
    <>
      {formParams && formParams !== finishedParams && canChange && (
        <Activity mode={showsNew ? 'visible' : 'hidden'}>
          <NewProduct
            params={formParams}
            user={user}
            notes={notes}
            taken={names.filter((it) => find(it).active || edited.includes(it))}
            onBegun={(begun) => {
              reload()
              leaveForm(linkTo(begun))
            }}
            onCreated={(created, station, tab = 'run') => {
              reload()
              leaveForm(linkTo(created, tab, station))
            }}
          />
        </Activity>
      )}
      {showsList && (
        <Page title={text.title} actions={actions}>
          {notes}
          {names.length === 0 && <p className="muted">{products ? text.none : t.loading}</p>}
          <ProductList
            products={names.map(find)}
            {...{ edited, user }}
            taught={taught.value?.products}
          />
        </Page>
      )}
      {showsModels && (
        <Page
          className="versions"
          title={versionText.allModels}
          summary={versionText.models.summary}
        >
          {notes}
          <Models {...{ user, params, reload }} recipes={products} />
        </Page>
      )}
      {name && !products && (
        <Page title={name} summary={t.loading}>
          {notes}
        </Page>
      )}
      {name && products && (
        <ProductPage
          key={name}
          {...{ tab, user, params, notes, reload }}
          recipe={find(name)}
          taught={canChange ? taught : undefined}
          unfinished={unfinished.find((it) => it.name === name)}
        />
      )}
      <BoxQuestion />
    </>
  )
}
