import { Activity, useEffect, useState, type ReactNode } from 'react'
import type { Params } from '../../app/route.ts'
import { WarningList, Warnings } from '../../problems/Warnings.tsx'
import type { ListProductsResponse, Recipe, UnfinishedProduct } from '../../wire.gen.ts'
import { RunTab } from '../start/RunTab.tsx'
import { apiURL } from '../../api/routes.ts'
import { useLatest } from '../../ui/hooks.ts'
import { isDue } from '../collection/additions.ts'
import { ImagesTab } from '../collection/ImagesTab.tsx'
import { useSummary } from '../collection/MistakeCounts.tsx'
import { ImageNotes } from '../collection/ImageNotes.tsx'
import { ErrorText, Note, Tabs } from '../ui/layout.tsx'
import { useResource, type Resource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import {
  isOpen,
  isRetirement,
  linkTo,
  sections,
  type Section,
  type TabProps,
} from '../versions/api.ts'
import { texts as versionTexts } from '../versions/i18n/index.ts'
import { VersionsTab } from '../versions/VersionsTab.tsx'
import { ChecksTab } from './ChecksTab.tsx'
import { texts } from './i18n/index.ts'
import { ProductQuality, ProductState } from './ProductState.tsx'

const sectionNames = Object.keys(sections) as Section[]

/** The codes of the product's warnings that need no note of their own above a tab. */
const shownElsewhere = (active: Recipe, tab: string) => [
  ...active.problems.map(({ code }) => code),
  'RECIPE_LOADING', // the header
  'RECIPE_UNPROVEN', // the header, and the tab Run
  ...(tab === 'run' ? ['TOOL_AWAITS_KNOWN_PART'] : []), // the card that confirms the part
  ...(tab === 'models' ? [] : ['MODEL_UNVALIDATED']),
]

interface Props extends TabProps {
  /** As the URL names it. */
  tab?: string
  /** Problems that concern all products. */
  notes: ReactNode
  /** Present for those who may change the product. */
  taught?: Resource<ListProductsResponse>
  unfinished?: UnfinishedProduct
}

/** Everything about one product, under one slim header. */
export function ProductPage(props: Props) {
  const { user, params, taught } = props
  const { name, active, revisions } = props.recipe
  const history = useResource(
    revisions.length > 0 ? apiURL('/v1/recipes/{name}/releases', { path: { name } }) : undefined,
    15_000,
  )
  const tested = useSummary(active && name, { tester: user })
  useEffect(() => {
    history.reload()
    tested.reload()
  }, [revisions[0]?.number, active?.model?.digest])
  const recipe = { ...props.recipe, releases: revisions.length > 0 ? history.value?.releases : [] }
  const text = useTexts(texts)
  const versionText = useTexts(versionTexts)
  const section =
    sectionNames.find((it) => sections[it].some((known) => known === props.tab)) ?? 'checks'
  const tab = sections[section].find((known) => known === props.tab) ?? 'checks'

  // A tab with a form stays mounted, with the parameters that it was last shown with.
  const [opened, setOpened] = useState<Partial<Record<Section, Params>>>({})
  const hasForm = section === 'checks' || section === 'images'
  if (hasForm && opened[section] !== params) setOpened({ ...opened, [section]: params })
  const mode = (it: Section) => (it === section ? 'visible' : 'hidden')
  // Teaching may end while the engineer is elsewhere, and must not take them away from there.
  const shownAt = useLatest(section === 'images' && linkTo(name, tab))
  const setImageParams = (chosen: Params) => {
    if (location.hash.split('?')[0] === shownAt.current) {
      location.replace(linkTo(name, 'images', chosen))
    } else setOpened((all) => ({ ...all, images: chosen }))
  }
  const openDrafts = recipe.drafts.filter(isOpen)
  const editsOpenDraft = openDrafts.some(({ id }) => id === opened.checks?.draft)
  const link = (to: Section) =>
    linkTo(name, sections[to][0], to !== 'checks' || editsOpenDraft ? opened[to] : {})

  const isStored = Boolean(active) || recipe.revisions.length + recipe.drafts.length > 0
  const offered = { checks: true, images: isStored, run: active, versions: isStored }
  const tabs = sectionNames
    .filter((it) => offered[it] || it === section)
    .map((it) => ({
      href: link(it),
      title: text.sections[it],
      current: it === section,
      detail: it === 'versions' && openDrafts.length > 0 && openDrafts.length,
    }))
  const isTaught = taught?.value?.products.some((it) => it.recipes.includes(name))
  // The editor asks for the margin itself.
  const isAsked = ({ code }: { code: string }) =>
    code === 'RECIPE_WITHOUT_MARGIN' && section === 'checks' && user.canChange
  const notes = (
    <>
      {props.notes}
      {user.canChange && <ImageNotes product={name} sends={isDue} />}
      {isRetirement(recipe.revisions[0]) && (
        <Note tone="neutral">{versionText.summary.retired}</Note>
      )}
      {active && !active.loading && (
        <WarningList
          warnings={active.problems.filter((it) => !isAsked(it))}
          isBad={!active.ready}
        />
      )}
      {active && (
        <Warnings key={active.ref.revision} recipe={name} except={shownElsewhere(active, tab)} />
      )}
    </>
  )
  const tabProps = { recipe, user, params, reload: props.reload }
  return (
    <main className="product-page">
      <div className="product-header">
        <h1 title={name}>{name}</h1>
        <ProductState product={recipe} />
        <div className="product-quality">
          {active && user.seesReports && (
            <ProductQuality recipe={active} isTaught={isTaught} tested={tested} withLimits />
          )}
        </div>
        {tabs.length > 1 && <Tabs label={text.sectionsLabel} links={tabs} />}
      </div>
      {opened.checks && (
        <Activity mode={mode('checks')}>
          <ChecksTab
            {...tabProps}
            params={opened.checks}
            notes={notes}
            unfinished={props.unfinished}
          />
        </Activity>
      )}
      {opened.images && (
        <Activity mode={mode('images')}>
          <div className="sheet">
            {section === 'images' && notes}
            <ImagesTab
              {...tabProps}
              {...{ tab, taught }}
              params={opened.images}
              onParams={setImageParams}
              onTested={tested.reload}
            />
          </div>
        </Activity>
      )}
      {section === 'run' && (
        <div className="sheet versions">
          {notes}
          <RunTab {...tabProps} />
        </div>
      )}
      {section === 'versions' && (
        <div className="sheet">
          {notes}
          <ErrorText error={history.error} />
          <VersionsTab {...tabProps} tab={tab} />
        </div>
      )}
    </main>
  )
}
