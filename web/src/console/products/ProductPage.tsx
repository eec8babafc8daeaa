import { Activity, useState, type ComponentType, type ReactNode } from 'react'
import type { Params } from '../../app/route.ts'
import type { ListProductsResponse } from '../../wire.gen.ts'
import { RunTab } from '../start/RunTab.tsx'
import { ThresholdsView } from '../thresholds/ThresholdsView.tsx'
import { Note, Tabs } from '../ui/layout.tsx'
import { useLastKnown } from '../ui/useLastKnown.ts'
import type { Resource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import {
  go,
  isOpen,
  isRetirement,
  linkTo,
  sections,
  selectorsOf,
  type Section,
  type Tab,
  type TabProps,
} from '../versions/api.ts'
import { Containments } from '../versions/Containments.tsx'
import { texts as versionTexts } from '../versions/i18n/index.ts'
import { Models } from '../versions/Models.tsx'
import { Replays } from '../versions/Replays.tsx'
import { RecipeActions, Revisions } from '../versions/Revisions.tsx'
import { TestSets } from '../versions/TestSets.tsx'
import { ChecksTab, type Beginning } from './ChecksTab.tsx'
import { texts } from './i18n/index.ts'
import { LearningTab } from './learning/LearningTab.tsx'
import { ProductQuality, ProductState } from './ProductState.tsx'

/** The tabs that have nothing to keep while another is shown. */
const plainTabs: Partial<Record<Tab, ComponentType<TabProps>>> = {
  run: RunTab,
  tests: TestSets,
  replays: Replays,
  revisions: Revisions,
  containment: Containments,
  models: Models,
}

const sectionNames = Object.keys(sections) as Section[]

interface Props extends TabProps {
  /** As the URL names it. */
  tab?: string
  /** Problems that concern all products. */
  notes: ReactNode
  /** Present for those who may change the product. */
  taught?: Resource<ListProductsResponse>
  beginning?: Beginning
  onSaved(): void
}

/** Everything about one product, under one slim header. */
export function ProductPage(props: Props) {
  const { recipe, user, params, taught, reload } = props
  const { name, active } = recipe
  const text = useTexts(texts)
  const versionText = useTexts(versionTexts)
  const section =
    sectionNames.find((it) => sections[it].some((known) => known === props.tab)) ?? 'checks'
  const tab = sections[section].find((known) => known === props.tab) ?? 'checks'
  const lastActive = useLastKnown(active)

  // A tab with a form stays mounted, with the parameters that it was last shown with.
  const [opened, setOpened] = useState<Partial<Record<Tab, Params>>>({})
  if (!plainTabs[tab] && opened[tab] !== params) setOpened({ ...opened, [tab]: params })
  const mode = (it: Tab) => (it === tab ? 'visible' : 'hidden')
  const openDrafts = recipe.drafts.filter(isOpen)
  const editsOpenDraft = openDrafts.some(({ id }) => id === opened.checks?.draft)
  const link = (to: Tab) => linkTo(name, to, to !== 'checks' || editsOpenDraft ? opened[to] : {})

  const hasModel = selectorsOf(active).length > 0
  const isStored = Boolean(active) || recipe.revisions.length + recipe.drafts.length > 0
  const offered = {
    checks: true,
    run: active,
    tests: isStored,
    versions: isStored,
    model: hasModel,
  }
  const isTaught = hasModel && taught?.value?.products.some((it) => it.recipes.includes(name))
  const notes = (
    <>
      {props.notes}
      {isRetirement(recipe.revisions[0]) && (
        <Note tone="neutral">{versionText.summary.retired}</Note>
      )}
      {active?.message && !active.loading && (
        <Note tone={active.ready ? 'warning' : 'bad'}>
          <span lang="en">{active.message}</span>
        </Note>
      )}
    </>
  )
  const Content = plainTabs[tab]
  const tabProps = { recipe, user, params, reload }
  return (
    <main className="product-page">
      <div className="product-header">
        <h1 title={name}>{name}</h1>
        <ProductState product={recipe} />
        <div className="product-quality">
          {active && user.seesReports && <ProductQuality recipe={active} isTaught={isTaught} />}
        </div>
        <Tabs
          label={text.sectionsLabel}
          links={sectionNames
            .filter((it) => offered[it] || it === section)
            .map((it) => ({
              href: link(sections[it][0]),
              title: text.sections[it],
              current: it === section,
              detail: it === 'versions' && openDrafts.length > 0 && openDrafts.length,
            }))}
        />
      </div>
      {opened.checks && (
        <Activity mode={mode('checks')}>
          <ChecksTab
            {...tabProps}
            params={opened.checks}
            notes={notes}
            beginning={props.beginning}
            onSaved={props.onSaved}
          />
        </Activity>
      )}
      <Activity mode={tab === 'checks' ? 'hidden' : 'visible'}>
        <div className={Content ? 'sheet versions' : 'sheet'}>
          {sections[section].length > 1 && (
            <div className="heading product-tabs">
              <Tabs
                label={text.sections[section]}
                links={sections[section].map((it) => ({
                  href: link(it),
                  title: versionText.tabs[it],
                  current: it === tab,
                }))}
              />
              {section === 'versions' && <RecipeActions {...tabProps} />}
            </div>
          )}
          {tab !== 'checks' && notes}
          {Content && <Content {...tabProps} />}
          {lastActive && opened.thresholds && (
            <Activity mode={mode('thresholds')}>
              <ThresholdsView
                recipe={lastActive}
                params={opened.thresholds}
                onParams={(chosen) => go(linkTo(name, 'thresholds', chosen))}
                canSave={user.canChange}
                onSaved={() => reload()}
              />
            </Activity>
          )}
          {opened.learning && (
            <Activity mode={mode('learning')}>
              <LearningTab recipe={name} taught={taught} />
            </Activity>
          )}
        </div>
      </Activity>
    </main>
  )
}
