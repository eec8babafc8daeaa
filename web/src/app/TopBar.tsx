import { Moon, Sun } from 'lucide-react'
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
  const status = nodeStatus(snapshot)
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
      <a key={t[status]} className={`node-status ${status}`} title={t.nodes} href="#system/nodes">
        <i />
        {t[status]}
      </a>
      {actions.map((action) => (
        <button
          key={action.name}
          className="tool-button"
          aria-label={action.title(t)}
          title={action.title(t)}
          onClick={() => props.onAction(action)}
        >
          <action.Icon size={17} />
        </button>
      ))}
      <button className="tool-button" onClick={settings.toggleLanguage}>
        {t.language}
      </button>
      <button
        className="tool-button"
        aria-label={t.theme}
        title={t.theme}
        onClick={settings.toggleTheme}
      >
        {settings.theme === 'dark' ? <Sun size={17} /> : <Moon size={17} />}
      </button>
      {operator && (
        <button
          className="operator-button"
          title={t.changeOperator}
          onClick={props.onOperatorClick}
        >
          <b aria-hidden="true">{initials(displayName(operator))}</b>
          <span>{displayName(operator)}</span>
        </button>
      )}
    </header>
  )
}

function nodeStatus({ unreachableSince, readiness }: Snapshot) {
  if (unreachableSince) return 'unreachable'
  if (readiness?.fresh) return 'notSetUp'
  return readiness && !readiness.ready ? 'notReady' : 'live'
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
