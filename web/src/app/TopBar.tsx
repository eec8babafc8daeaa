import { Menu } from 'lucide-react'
import { useId } from 'react'
import { displayName } from '../auth/api.ts'
import { isFiltered, paramsOf } from '../state/lists.ts'
import type { Snapshot } from '../state/state.ts'
import { Logo } from '../ui/Logo.tsx'
import { useApp } from './context.ts'
import { href } from './route.ts'
import type { Settings } from './settings.ts'
import { consoleViews, type Action, type View } from './views.ts'

interface Props {
  settings: Settings
  hasConsole: boolean
  activeTab: string
  views: View[]
  actions: Action[]
  onAction(action: Action): void
  onOperatorClick(): void
}

export function TopBar(props: Props) {
  const { settings, hasConsole, activeTab, views, actions } = props
  const { t, snapshot, operator } = useApp()
  const { scope } = snapshot
  const trouble = troubleOf(snapshot)
  const menuID = useId()
  const entries = [
    ...actions.map((it) => ({ title: it.title(t), run: () => props.onAction(it) })),
    { title: t.language, run: settings.toggleLanguage },
    { title: t.theme, run: settings.toggleTheme },
    ...(operator ? [{ title: t.changeOperator, run: props.onOperatorClick }] : []),
  ]
  const reviewLink = scope.list === 'results' ? '#' : href(scope.list, paramsOf(scope))
  return (
    <header className="top-bar">
      <span className="brand">
        <Logo />
        <span>Assay</span>
      </span>
      <a className="tab" href={reviewLink} aria-current={activeTab === 'queue'}>
        {t.title}
        {!isFiltered(scope) && <span className="count">{snapshot.openCount}</span>}
      </a>
      {views.map((view) => (
        <a
          key={view.name}
          className="tab"
          href={`#${view.name}`}
          aria-current={activeTab === view.name}
        >
          {view.title(t)}
        </a>
      ))}
      {hasConsole && (
        <nav className="console-tabs" aria-label={t.console}>
          {consoleViews.map((name) => (
            <a key={name} className="tab" href={`#${name}`} aria-current={activeTab === name}>
              {t.consolePages[name]}
            </a>
          ))}
        </nav>
      )}
      <span className="grow" />
      {trouble && (
        <a className={`node-status ${trouble}`} href="#system/nodes">
          <i />
          {t[trouble]}
        </a>
      )}
      <button className="operator-button" title={t.menu} popoverTarget={menuID}>
        {operator && <b aria-hidden="true">{initials(displayName(operator))}</b>}
        {operator && <span>{displayName(operator)}</span>}
        <Menu size={17} />
      </button>
      <div id={menuID} className="top-menu" popover="auto">
        {entries.map(({ title, run }) => (
          <button
            key={title}
            className="tool-button"
            popoverTarget={menuID}
            popoverTargetAction="hide"
            onClick={run}
          >
            {title}
          </button>
        ))}
      </div>
    </header>
  )
}

/** A node without a product is not ready either, but that is no fault. */
function troubleOf({ unreachableSince, readiness }: Snapshot) {
  if (unreachableSince) return 'unreachable'
  return readiness && !readiness.ready && !readiness.fresh ? 'notReady' : undefined
}

/** Two letters of a Latin name, or the first character of a Chinese one. */
function initials(name: string): string {
  if (/^\p{Script=Han}/u.test(name)) return [...name][0]
  const words = name.trim().split(/\s+/).slice(0, 2)
  return words
    .map((word) => [...word][0])
    .join('')
    .toUpperCase()
}
