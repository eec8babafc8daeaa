import { Menu } from 'lucide-react'
import { useId } from 'react'
import { canLogOut } from '../auth/AuthDialogs.tsx'
import { displayName } from '../auth/api.ts'
import type { Texts } from '../i18n/index.ts'
import { isFiltered, paramsOf } from '../state/lists.ts'
import type { Snapshot } from '../state/state.ts'
import { Logo } from '../ui/Logo.tsx'
import { PlantZone } from '../ui/PlantZone.tsx'
import type { Identity } from '../wire.gen.ts'
import { useApp } from './context.ts'
import { href } from './route.ts'
import type { Settings } from './settings.ts'
import { consoleViews } from './views.ts'

export type MenuDialog = 'operator' | 'password' | 'export'

interface Props {
  settings: Settings
  identity?: Identity | null
  activeTab: string
  onOpen(dialog: MenuDialog): void
}

export function TopBar({ settings, identity, activeTab, onOpen }: Props) {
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
      {identity && tab('line', t.statistics.line)}
      {identity && (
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
        {identity && entry(t.export.title, () => onOpen('export'))}
        {entry(t.language, settings.toggleLanguage)}
        {entry(t.theme, settings.toggleTheme)}
        {identity?.name && !identity.sso && entry(t.changePassword, () => onOpen('password'))}
        {operator && entry(leavingTitle(identity, t), () => onOpen('operator'))}
      </div>
    </header>
  )
}

function leavingTitle(identity: Props['identity'], t: Texts): string {
  if (!identity?.name) return t.changeOperator
  return canLogOut(identity) ? t.logout : t.account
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
