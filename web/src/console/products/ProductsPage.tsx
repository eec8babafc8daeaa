import { GitCompareArrows, Plus } from 'lucide-react'
import { Activity, lazy, Suspense, useEffect, useMemo, useState } from 'react'
import { apiURL } from '../../api/routes.ts'
import { href, navigate, path, type Params } from '../../app/route.ts'
import type { ViewProps } from '../../app/views.ts'
import { canChangeRecipes } from '../../auth/api.ts'
import type { Draft, ListProductsResponse, Recipe } from '../../wire.gen.ts'
import { ThresholdsView } from '../thresholds/ThresholdsView.tsx'
import { ErrorText, Loaded, Note, Page, SideList, Status, Tabs } from '../ui/layout.tsx'
import { Unproven } from '../ui/Unproven.tsx'
import { useResource, type Resource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { ExportProduct, ImportProduct } from './Archive.tsx'
import { Editor } from './editor/Editor.tsx'
import { editKey, useHistories } from './editor/edits.ts'
import { FromModel } from './FromModel.tsx'
import { texts } from './i18n/index.ts'
import { LearningTab } from './learning/LearningTab.tsx'
import './style.css'

const NewProduct = lazy(async () => ({
  default: (await import('../teach/NewProduct.tsx')).NewProduct,
}))

const editorTabs = ['regions'] as const
const tabs = [...editorTabs, 'thresholds', 'learning'] as const

/** The node reads many decisions for the list of taught models. Milliseconds. */
const slowly = 30_000

/** The page at "#products[/NAME[/TAB]][?draft=ID]", and at "#products?new[&line=L&station=S][&model=NAME@VERSION]". */
export default function ProductsPage({ route, identity }: ViewProps) {
  const text = useTexts(texts)
  const canChange = canChangeRecipes(identity)
  const list = useResource(apiURL('/v1/recipes'))
  const taught = useResource(canChange ? apiURL('/v1/products') : undefined, slowly)
  const histories = useHistories()
  const recipes = list.value?.recipes ?? []

  const [named, tab] = route.path.split('/')
  const { line, station, draft, model } = route.params
  const isNew = canChange && route.params.new !== undefined
  const startsFirst = canChange && !isNew && !named && list.value?.recipes.length === 0
  useEffect(() => {
    if (startsFirst) location.replace('#products?new')
  }, [startsFirst])
  const name = isNew ? undefined : named || recipes.at(0)?.ref.name
  const recipe = recipes.find(({ ref }) => ref.name === name)
  // The form keeps its images while the engineer looks at another product.
  const [form, setForm] = useState({ opened: false, created: 0 })
  if (isNew && !form.opened) setForm({ ...form, opened: true })

  const show = (created: string) => {
    list.reload()
    taught.reload()
    navigate(path`products/${created}`)
  }
  const stateOf = ({ ref, ready, loading }: Recipe) => {
    const edited = histories[editKey(identity.name, ref.name)]?.present
    if (edited) return <Status tone="warning">{text.unsaved}</Status>
    if (loading) return <Status tone="neutral">{text.loading}</Status>
    if (!ready) return <Status tone="bad">{text.notReady}</Status>
    const waits = taught.value?.products.some((p) => p.proposal && p.recipes.includes(ref.name))
    return waits && <Status tone="good">{text.proposalWaits}</Status>
  }
  const links = recipes.map((listed) => ({
    href: href(path`products/${listed.ref.name}`),
    title: listed.ref.name,
    current: listed === recipe,
    detail: (
      <>
        <span>{text.revision(listed.ref.revision)}</span>
        {stateOf(listed)}
      </>
    ),
  }))
  return (
    <Page
      className="products"
      title={isNew ? text.newProduct : (name ?? text.title)}
      summary={[draft && text.editsDraft(draft), recipe && text.active(recipe.ref.revision)]
        .join(' ')
        .trim()}
      actions={
        isNew ? (
          <>
            <a className="button-secondary" href="#versions?upload=1">
              {text.fromModel.upload}
            </a>
            <ImportProduct />
          </>
        ) : (
          name && (
            <>
              {recipe && canChange && !draft && <ExportProduct name={name} />}
              {draft && recipe && (
                <a className="button-secondary" href={href(path`products/${name}`)}>
                  {text.toActive}
                </a>
              )}
              <a className="button-secondary" href={href(path`versions/${name}`, { draft })}>
                <GitCompareArrows size={16} />
                {text.versions}
              </a>
            </>
          )
        )
      }
      side={
        <SideList label={text.title} links={links}>
          {canChange && (
            <a className="button-secondary" href="#products?new" aria-current={isNew}>
              <Plus size={17} />
              {text.newProduct}
            </a>
          )}
        </SideList>
      }
    >
      {form.opened && canChange && (
        <Activity mode={isNew && !model ? 'visible' : 'hidden'}>
          <Suspense>
            <NewProduct
              key={form.created}
              station={line && station ? { line, station } : undefined}
              onCreated={(created) => {
                setForm({ opened: false, created: form.created + 1 })
                show(created)
              }}
            />
          </Suspense>
        </Activity>
      )}
      {isNew && model && (
        <FromModel
          key={model}
          label={model}
          taken={recipes.map(({ ref }) => ref.name)}
          onCreated={show}
        />
      )}
      <Loaded from={list}>
        {({ problems }) => (
          <>
            {problems.map((problem) => (
              <Note key={problem} tone="warning">
                <span lang="en">{problem}</span>
              </Note>
            ))}
            {name && (recipe || draft) ? (
              <Product
                key={name}
                {...{ name, recipe }}
                tab={tabs.find((known) => known === tab) ?? tabs[0]}
                params={route.params}
                user={identity.name}
                taught={canChange ? taught : undefined}
                onChanged={list.reload}
              />
            ) : (
              !isNew && <p className="muted">{name ? text.unknown(name) : text.none}</p>
            )}
          </>
        )}
      </Loaded>
    </Page>
  )
}

interface Props {
  name: string
  /** Absent if only a draft has the product. */
  recipe?: Recipe
  tab: (typeof tabs)[number]
  params: Params
  user: string
  /** Present for those who may change the product. */
  taught?: Resource<ListProductsResponse>
  onChanged(): void
}

/** The tabs of one product. A tab that was opened keeps its state. */
function Product({ name, recipe, tab, params, user, taught, onChanged }: Props) {
  const text = useTexts(texts)
  const { draft: draftID, ...others } = params
  const [thresholds, setThresholds] = useState<Params>()
  if (tab === 'thresholds' && JSON.stringify(others) !== JSON.stringify(thresholds)) {
    setThresholds(others)
  }
  const [editorTab, setEditorTab] = useState<string>()
  const isEditing = editorTabs.some((known) => known === tab)
  if (isEditing && tab !== editorTab) setEditorTab(tab)

  const linkTo = (to: string, more?: Params) =>
    href(path`products/${name}/${to}`, { draft: draftID, ...more })
  const links = (recipe ? tabs : editorTabs).map((to) => ({
    href: linkTo(to, to === 'thresholds' ? thresholds : {}),
    title: text.tabs[to],
    current: to === tab,
  }))
  const mode = (shown: boolean) => (shown ? 'visible' : 'hidden')
  return (
    <>
      <Tabs label={text.sections} links={links} />
      {recipe?.message && !recipe.loading && (
        <Note tone={recipe.ready ? 'warning' : 'bad'}>
          <span lang="en">{recipe.message}</span>
        </Note>
      )}
      <Unproven recipes={[name]} />
      {editorTab && (
        <Activity mode={mode(isEditing)}>
          <OpenedRecipe {...{ name, recipe, draftID, user }} readOnly={!taught} tab={editorTab} />
        </Activity>
      )}
      {recipe && thresholds && (
        <Activity mode={mode(tab === 'thresholds')}>
          <ThresholdsView
            recipe={recipe}
            params={thresholds}
            onParams={(chosen) => (location.hash = linkTo('thresholds', chosen))}
            canSave={!!taught}
            onSaved={onChanged}
          />
        </Activity>
      )}
      <Activity mode={mode(tab === 'learning')}>
        <LearningTab recipe={name} taught={taught} />
      </Activity>
    </>
  )
}

type OpenedProps = Pick<Props, 'name' | 'recipe' | 'user'> & {
  draftID?: string
  readOnly: boolean
  tab: string
}

/** Gets the active revision or a draft, for the editor. */
function OpenedRecipe({ name, recipe, draftID, user, readOnly }: OpenedProps) {
  const current = useResource(
    recipe && apiURL('/v1/recipes/{name}/revisions/{revision}', { path: { name, revision: 0 } }),
  )
  const draft = useResource(draftID && apiURL('/v1/drafts/{id}', { path: { id: draftID } }), slowly)
  const drafts = useResource(draftID ? undefined : apiURL('/v1/drafts'), slowly)
  const active = current.value && { ...current.value, revision: current.value.recipe.ref.revision }
  const proposed = draft.value?.draft.recipes.find((listed) => listed.name === name)

  // A draft may have only a model version, which the active text then gets.
  const source = proposed ?? (draftID && !draft.value ? undefined : current.value)
  const saved = source && {
    yaml: source.yaml,
    templates: source.templates.map(({ name: file, sha256 }) => ({ name: file, sha256 })),
    models: draft.value?.draft.models.map((model) => `${model.name}@${model.version}`) ?? [],
    base: proposed?.base ?? active!.revision,
  }
  const content = JSON.stringify(saved)
  const stable = useMemo(() => saved, [content])
  const waiting = drafts.value?.drafts.find(({ recipes }) =>
    recipes.some((r) => r.name === name && !r.stale),
  )
  return (
    <>
      <ErrorText error={draft.error ?? current.error} />
      {waiting && <WaitingDraft name={name} draft={waiting} />}
      {stable && (
        <Editor
          {...{ name, active, readOnly }}
          editKey={editKey(user, name, draftID)}
          saved={stable}
        />
      )}
    </>
  )
}

function WaitingDraft({ name, draft }: { name: string; draft: Draft }) {
  const text = useTexts(texts)
  return (
    <Note tone="neutral">
      <div className="button-row">
        <p className="grow">{text.draftWaits(draft.author, draft.reason)}</p>
        <a className="button-secondary" href={href(path`versions/${name}`, { draft: draft.id })}>
          {text.reviewDraft}
        </a>
        <a className="button-secondary" href={href(path`products/${name}`, { draft: draft.id })}>
          {text.editDraft}
        </a>
      </div>
    </Note>
  )
}
