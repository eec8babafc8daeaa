import {
  Activity,
  lazy,
  Suspense,
  useEffect,
  useLayoutEffect,
  useMemo,
  useState,
  useSyncExternalStore,
  type MouseEvent,
} from 'react'
import { canChangeRecipes, hasEngineerRole, hasReviewerRole } from '../auth/api.ts'
import { AccountDialog, BarrierDialog, OperatorDialog } from '../auth/AuthDialogs.tsx'
import { EntryDialog } from '../auth/FirstAdminDialog.tsx'
import { PasswordDialog } from '../auth/PasswordDialog.tsx'
import { useIdentity } from '../auth/useIdentity.ts'
import { builtInLabel, pickLabel, textsFor } from '../i18n/index.ts'
import { LineView } from '../line/LineView.tsx'
import { ConflictDialogs } from '../review/ConflictDialogs.tsx'
import { ReviewView } from '../review/ReviewView.tsx'
import { RunPage } from '../run/RunScreen.tsx'
import { faultName } from '../state/faults.ts'
import { listNames, scopeOf } from '../state/lists.ts'
import { rulesOf } from '../state/rules.ts'
import type { ReviewStore } from '../state/store.ts'
import { Banner } from './Banner.tsx'
import { AppContext, type AppContextValue } from './context.ts'
import { navigate, toApiFilter, useRoute } from './route.ts'
import { loadOperator, saveOperator, useSettings } from './settings.ts'
import { TopBar, type MenuDialog } from './TopBar.tsx'
import { consoleViews } from './views.ts'

const Console = lazy(() => import('../console/Console.tsx'))
// An operator's page rarely needs an export or a part's report, so they are loaded on demand.
const ExportDialog = lazy(async () => ({
  default: (await import('../export/ExportDialog.tsx')).ExportDialog,
}))
const PartReport = lazy(async () => ({
  default: (await import('../report/PartReport.tsx')).PartReport,
}))

/** A click leaves the focus with the page, so that Space presses no button and F is not typed into the search field. */
function keepFocusOnPage(event: MouseEvent): void {
  if (!(event.target as Element).closest('button, summary, .tab, a.tool-button')) return
  event.preventDefault()
  document.querySelector<HTMLElement>('[role=search] :focus')?.blur()
}

export function App({ store }: { store: ReviewStore }) {
  const snapshot = useSyncExternalStore(store.subscribe, store.getSnapshot)
  const settings = useSettings()
  const route = useRoute()
  const { identity, setIdentity, barrier } = useIdentity()
  const [typedName, setTypedName] = useState(loadOperator)
  const [dialog, setDialog] = useState<MenuDialog>()

  // The operator is the name that this tab shows, whatever another tab stores. A typed name expires with its shift.
  const operator = identity ? identity.name || (loadOperator() && typedName) : ''
  // A layout effect, so that no key can come between showing a name and deciding under it.
  useLayoutEffect(
    () => store.dispatch({ type: 'operatorChanged', name: operator }),
    [store, operator],
  )

  // Nothing that was loaded for one account may stay on the screen for the next.
  const viewer = identity === undefined ? '' : JSON.stringify([identity?.name, identity?.lines])
  useLayoutEffect(() => store.dispatch({ type: 'viewerChanged', viewer }), [store, viewer])

  const showsLine = !!identity && route.view === 'line'
  const showsConsole = consoleViews.some((name) => name === route.view)
  const [consoleOpened, setConsoleOpened] = useState(false)
  if (showsConsole && !consoleOpened) setConsoleOpened(true)
  const showsList = listNames.some((name) => name === route.view)
  const showsRun = route.view === 'run'
  const showsReport = route.view === 'part'
  const showsReview =
    showsList ||
    (identity !== undefined && !showsRun && !showsConsole && !showsReport && !showsLine)
  const activeTab = showsConsole || showsLine ? route.view : 'queue'

  // A plant that has never had a product opens on New product, unless a link names another view.
  const isHome = useMemo(() => !location.hash, [route]) // the URL changes before the route does
  const opensGuide = Boolean(snapshot.readiness?.fresh) && canChangeRecipes(identity)
  useEffect(() => {
    if (opensGuide && !location.hash) navigate('start', {}, true)
  }, [opensGuide])
  // Until that is decided, an empty review must not flash up.
  const isUnknown = (!snapshot.readiness || identity === undefined) && !snapshot.unreachableSince
  const mayOpenGuide = isHome && !snapshot.current && (opensGuide || isUnknown)

  // The list stays open behind the other views.
  const scope = showsList ? scopeOf(route) : snapshot.scope
  useEffect(() => {
    store.dispatch({ type: 'listOpened', scope })
    return () => store.dispatch({ type: 'listClosed' })
  }, [store, JSON.stringify(scope), `${toApiFilter(scope.filter)}`]) // a day depends on the plant's zone

  const { language } = settings
  const noun = store.recipeOf(snapshot.current)?.noun
  const t = useMemo(() => textsFor(language, noun), [language, noun])
  const context = useMemo<AppContextValue>(
    () => ({
      store,
      snapshot,
      t,
      language,
      role: identity?.role,
      isEngineer: hasEngineerRole(identity),
      canDecide: hasReviewerRole(identity),
      operator,
      classLabel: (item, name, tool) =>
        faultName(store.recipeOf(item), name, language, tool) ||
        pickLabel(
          rulesOf(store.recipeOf(item), tool)[name]?.labels,
          language,
          builtInLabel(name, t),
        ),
    }),
    [store, snapshot, t, language, identity, operator],
  )

  const closeDialog = () => setDialog(undefined)
  const opensAdminLink = identity?.role === 'local' && Boolean(route.params.token)
  const asksForName =
    identity &&
    !opensAdminLink &&
    !showsRun &&
    !identity.name &&
    (dialog === 'operator' || !operator)
  const closeOperatorDialog = (name: string) => {
    if (name) {
      saveOperator(name)
      setTypedName(name)
      store.clearNotice()
    }
    closeDialog()
  }

  return (
    <AppContext value={context}>
      {showsRun && identity && <RunPage key={viewer} {...{ route, identity }} />}
      {/* oxlint-disable-next-line jsx-a11y/no-static-element-interactions -- it only keeps the focus where it is */}
      <div className="page" hidden={showsRun} onMouseDown={keepFocusOnPage}>
        <TopBar {...{ settings, identity, activeTab }} onOpen={setDialog} />
        {!showsRun && (
          <Banner
            identity={identity}
            inConsole={showsConsole}
            withSetup={route.view !== 'products'}
          />
        )}
        {showsReview && !mayOpenGuide && <ReviewView />}
        {consoleOpened && identity && (
          <Activity mode={showsConsole ? 'visible' : 'hidden'}>
            <Suspense>
              <Console route={route} identity={identity} operator={operator} />
            </Suspense>
          </Activity>
        )}
        <Suspense>
          {showsReport && identity && (
            <PartReport key={viewer + route.params.id} id={route.params.id ?? ''} />
          )}
        </Suspense>
        {showsLine && <LineView key={viewer} {...{ route, identity, operator }} />}
      </div>
      {dialog === 'export' && identity && (
        <Suspense>
          <ExportDialog route={route} onClose={closeDialog} />
        </Suspense>
      )}
      <ConflictDialogs />
      {barrier && <BarrierDialog barrier={barrier} />}
      {identity === null && !barrier && dialog !== 'password' && (
        <EntryDialog token={route.params.token} onLoggedIn={setIdentity} />
      )}
      {opensAdminLink && (
        <EntryDialog
          token={route.params.token}
          onLoggedIn={setIdentity}
          onClose={() => navigate('start', {}, true)}
        />
      )}
      {dialog === 'password' && <PasswordDialog name={operator} onClose={closeDialog} />}
      {asksForName && <OperatorDialog onClose={closeOperatorDialog} />}
      {identity?.name && dialog === 'operator' && (
        <AccountDialog identity={identity} onClose={closeDialog} />
      )}
    </AppContext>
  )
}
