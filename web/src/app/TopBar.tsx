import { Menu } from 'lucide-react'
import { useId } from 'react'
import { displayName } from '../auth/api.ts'
import { isFiltered, paramsOf } from '../state/lists.ts'
import type { Snapshot } from '../state/state.ts'
import { Logo } from '../ui/Logo.tsx'
import { PlantZone } from '../ui/PlantZone.tsx'
import { useApp } from './context.ts'
import { href } from './route.ts'
import type { Settings } from './settings.ts'
import { consoleViews } from './views.ts'

interface Props {
  settings: Settings
  isLoggedIn: boolean
  activeTab: string
  onExport(): void
  onOperatorClick(): void
}

export function TopBar({ settings, isLoggedIn, activeTab, onExport, onOperatorClick }: Props) {
  const { t, snapshot, operator } = useApp()
  const { scope } = snapshot
  const trouble = troubleOf(snapshot)
  const menuID = useId()
  const entry = (title: string, onClick: () => void) => (
    <button
      className="tool-button"
      popoverTarget={menuID}
      popoverTargetAction="hide"
      onClick={onClick}
    >
      {title}
    </button>
  )
  const tab = (name: string, title: string) => (
    <a key={name} className="tab" href={`#${name}`} aria-current={activeTab === name}>
      {title}
    </a>
  )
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
      {isLoggedIn && tab('line', t.statistics.line)}
      {isLoggedIn && (
        <nav className="console-tabs" aria-label={t.console}>
          {consoleViews.map((name) => tab(name, t.consolePages[name]))}
        </nav>
      )}
      <span className="grow" />
      <PlantZone />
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
        {isLoggedIn && entry(t.export.title, onExport)}
        {entry(t.language, settings.toggleLanguage)}
        {entry(t.theme, settings.toggleTheme)}
        {operator && entry(t.changeOperator, onOperatorClick)}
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
