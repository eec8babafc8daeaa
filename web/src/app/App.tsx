import {
  memo,
  useEffect,
  useLayoutEffect,
  useMemo,
  useState,
  useSyncExternalStore,
  type MouseEvent,
} from 'react'
import { Banner } from './Banner.tsx'
import { OverruleDialog, StaleDialog } from '../review/ConflictDialogs.tsx'
import { StationContext, type Shared } from './context.ts'
import { LoginDialog, LogoutDialog, Nodes, WhoDialog } from '../ui/Dialog.tsx'
import { lists, scopeOf } from '../state/lists.ts'
import { isEngineer, mayDecide } from '../api/client.ts'
import { Products } from '../products/ProductsView.tsx'
import { Review } from '../review/ReviewView.tsx'
import { useRoute } from './route.ts'
import { operator, setOperator, useSettings } from './settings.ts'
import type { Station } from '../state/store.ts'
import { label, textsFor } from '../i18n/en.ts'
import { TopBar } from './TopBar.tsx'
import { useMe } from '../auth/useIdentity.ts'
import { actions, views, type Action } from './views.ts'

const StillProducts = memo(Products)

/** After a click, keys go to the page: Space presses no button, and F is not typed into the search field. */
function keepKeys(e: MouseEvent): void {
  if (!(e.target as Element).closest('button, summary, .tab, a.tool')) return
  e.preventDefault()
  document.querySelector<HTMLElement>('[role=search] :focus')?.blur()
}

export function App({ station }: { station: Station }) {
  const s = useSyncExternalStore(station.subscribe, station.snapshot)
  const settings = useSettings()
  const [me, setMe] = useMe()
  const [name, setName] = useState(operator)
  // The author is the name that this tab shows, whatever another tab stores. A typed name ends with its shift.
  const who = me ? me.name || (operator() && name) : ''
  useLayoutEffect(() => station.setAuthor(who), [station, who]) // a name on the screen is the one that decides
  const route = useRoute(),
    mayTeach = isEngineer(me) && !me?.lines.length
  const offered = <T extends Pick<Action, 'allowed'>>(all: T[]) =>
    all.filter((v) => me && (v.allowed?.(me) ?? true))
  const view = offered(views).find((v) => v.name === route.view),
    [action, setAction] = useState<Action>()
  const products = mayTeach && route.view.startsWith('products'),
    listed = lists.some((l) => l === route.view)
  const reviewing = listed || (me !== undefined && !products && !view)
  const [dialog, setDialog] = useState<'' | 'nodes' | 'who'>('')

  // The list stays as it is behind the other views.
  const scope = listed ? scopeOf(route) : s.scope
  useEffect(() => station.start(scope), [station, JSON.stringify(scope)])

  const { language } = settings,
    noun = station.recipeOf(s.current)?.noun
  const t = useMemo(() => textsFor(language, noun), [language, noun])
  const shared = useMemo<Shared>(
    () => ({
      station,
      s,
      t,
      language,
      engineer: isEngineer(me),
      mayDecide: mayDecide(me),
      who,
      name: (b, c) => label(station.recipeOf(b)?.classes[c]?.labels, language, c),
    }),
    [station, s, t, language, me, who],
  )

  const stale = s.stale.at(0),
    staleBoard = stale && s.queue.boards.find((b) => b.id === stale.board)
  const close = () => setDialog('')
  return (
    <StationContext value={shared}>
      <div className="page" onMouseDown={keepKeys}>
        <TopBar
          who={who}
          settings={settings}
          mayTeach={mayTeach}
          at={view?.name ?? (products ? 'products' : 'queue')}
          views={offered(views)}
          actions={offered(actions)}
          onAction={setAction}
          onWho={() => setDialog('who')}
          onNodes={() => setDialog('nodes')}
        />
        <Banner teaching={products} />
        {reviewing && <Review />}
        {mayTeach && (
          <StillProducts
            route={products ? route.view + (route.path && `/${route.path}`) : undefined}
            who={who}
          />
        )}
        {view && me && <view.Component route={route} me={me} who={who} />}
      </div>
      {action && me && (
        <action.Component route={route} me={me} who={who} onClose={() => setAction(undefined)} />
      )}
      {dialog === 'nodes' && <Nodes onClose={close} />}
      {s.overruling && <OverruleDialog {...s.overruling} />}
      {staleBoard && !s.overruling && (
        <StaleDialog key={stale.id} saying={stale} board={staleBoard} />
      )}
      {me === null && <LoginDialog onDone={setMe} />}
      {me && !me.name && (dialog === 'who' || !who) && (
        <WhoDialog
          was={who}
          onClose={(name) => {
            if (name) {
              setOperator(name)
              setName(name)
              station.tell(undefined)
            }
            close()
          }}
        />
      )}
      {me?.name && dialog === 'who' && <LogoutDialog me={me} onClose={close} />}
    </StationContext>
  )
}
