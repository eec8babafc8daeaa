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
  historiesOf,
  tabs,
  type Change,
  type RecipeHistory,
  type Tab,
  type TabProps,
  type User,
} from './api.ts'
import { Containments } from './Containments.tsx'
import { texts } from './i18n/index.ts'
import { Models } from './Models.tsx'
import { Replays } from './Replays.tsx'
import { RecipeActions, Revisions } from './Revisions.tsx'
import './style.css'
import { TestSets } from './TestSets.tsx'

const contents: Record<Tab, ComponentType<TabProps>> = {
  revisions: Revisions,
  replays: Replays,
  tests: TestSets,
  models: Models,
  containment: Containments,
}

function useHistories() {
  const recipes = useResource(apiURL('/v1/recipes'))
  const revisions = useResource(apiURL('/v1/recipes/revisions'))
  const drafts = useResource(apiURL('/v1/drafts', { query: { all: true, page_size: 1000 } }))
  const [warning, setWarning] = useState<string>()
  const all = [recipes, revisions, drafts]
  return {
    recipes:
      recipes.value &&
      revisions.value &&
      drafts.value &&
      historiesOf(recipes.value.recipes, revisions.value.revisions, drafts.value.drafts),
    error: all.find((it) => it.error)?.error,
    warning,
    reload: (change?: Change) => {
      setWarning((change?.revision ?? change?.activation)?.warning)
      all.forEach((it) => it.reload())
    },
  }
}

function RecipeState({ recipe }: { recipe: RecipeHistory }) {
  const text = useTexts(texts)
  const [latest] = recipe.revisions
  const drafts = recipe.drafts.filter(isOpen).length
  let state = text.notReleased
  if (latest) state = isRetirement(latest) ? text.retired : text.revision(latest.number)
  return (
    <>
      <span>{state}</span>
      {drafts > 0 && <Status tone="warning">{text.openDrafts(drafts)}</Status>}
    </>
  )
}

/** "#versions/RECIPE/TAB", or "#versions?models" for the models of all recipes. */
export default function VersionsPage({ route, identity, operator }: ViewProps) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { recipes, error, warning, reload } = useHistories()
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
  const allModels = !named && ('models' in params || 'upload' in params || recipes?.length === 0)
  const name = allModels ? undefined : named || recipes?.[0]?.name
  const side = (
    <SideList
      label={text.recipes}
      links={[
        ...(recipes ?? []).map((it) => ({
          href: linkTo(it.name),
          title: it.name,
          current: it.name === name,
          detail: <RecipeState recipe={it} />,
        })),
        { href: '#versions?models', title: text.allModels, current: allModels },
      ]}
    />
  )
  if (allModels) {
    return (
      <Page className="versions" title={text.allModels} summary={text.models.summary} side={side}>
        {recipes?.length === 0 && <Note tone="neutral">{text.noRecipes}</Note>}
        {warningNote}
        <Models user={user} params={params} recipes={recipes} reload={reload} />
      </Page>
    )
  }

  // A draft that was just saved, or a closed one, may be of a recipe that the lists lack.
  const recipe =
    recipes?.find((it) => it.name === name) ??
    (recipes && name && params.draft ? { name, revisions: [], drafts: [] } : undefined)
  if (!recipe) {
    return (
      <Page className="versions" title={name ?? text.title} side={side}>
        <ErrorText error={error} />
        {!error && <p className="muted">{recipes ? text.unknownRecipe : t.loading}</p>}
      </Page>
    )
  }

  const tab = tabs.find((it) => it === tabName) ?? 'revisions'
  const Content = contents[tab]
  const props = { recipe, user, params, reload }
  const [latest] = recipe.revisions
  const models = modelLabels(recipe.active?.model).join(', ')
  let summary = text.summary.notReleased
  if (isRetirement(latest)) summary = text.summary.retired
  else if (latest && models) summary = text.summary.activeWith(latest.number, models)
  else if (latest) summary = text.summary.active(latest.number)
  return (
    <Page
      className="versions"
      title={recipe.name}
      summary={summary}
      side={side}
      actions={<RecipeActions key={recipe.name} {...props} />}
    >
      <Tabs
        label={text.sections}
        links={tabs.map((it) => ({
          href: linkTo(recipe.name, it),
          title: text.tabs[it],
          current: it === tab,
        }))}
      />
      <ErrorText error={error} />
      {warningNote}
      <Content key={recipe.name} {...props} />
    </Page>
  )
}
