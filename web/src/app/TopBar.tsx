import { Moon, Sun } from 'lucide-react'
import { useStation } from './context.ts'
import { Logo } from '../ui/badges.tsx'
import { isFiltered, paramsOf } from '../state/lists.ts'
import { useText } from '../ui/hooks.ts'
import { href } from './route.ts'
import type { useSettings } from './settings.ts'
import type { Action, View } from './views.ts'

interface Props {
  who: string
  settings: ReturnType<typeof useSettings>
  mayTeach: boolean
  at: string
  views: View[]
  actions: Action[]
  onAction(a: Action): void
  onWho(): void
  onNodes(): void
}

export function TopBar({
  who,
  settings,
  mayTeach,
  at,
  views,
  actions,
  onAction,
  onWho,
  onNodes,
}: Props) {
  const { t, s } = useStation(),
    p = useText()
  const state = s.awaySince ? 'away' : s.ready && !s.ready.ready ? 'notReady' : 'live'
  return (
    <header className="top">
      <span className="brand">
        <Logo />
        <span>Assay</span>
      </span>
      <a
        className="tab"
        href={s.scope.list === 'results' ? '#' : href(s.scope.list, paramsOf(s.scope))}
        aria-current={at === 'queue'}
      >
        {t.title}
        {!isFiltered(s.scope) && <span className="count">{s.left}</span>}
      </a>
      {views.map((v) => (
        <a key={v.name} className="tab" href={`#${v.name}`} aria-current={at === v.name}>
          {v.title[settings.language]}
        </a>
      ))}
      {mayTeach && (
        <a className="tab" href="#products" aria-current={at === 'products'}>
          {p.products}
        </a>
      )}
      <span className="grow" />
      <button key={t[state]} className={`live ${state}`} title={t.nodes} onClick={onNodes}>
        <i />
        {t[state]}
      </button>
      {actions.map((a) => (
        <button
          key={a.name}
          className="tool"
          aria-label={a.title[settings.language]}
          title={a.title[settings.language]}
          onClick={() => onAction(a)}
        >
          <a.Icon size={17} />
        </button>
      ))}
      <button className="tool" onClick={settings.turnLanguage}>
        {t.language}
      </button>
      <button className="tool" aria-label={t.theme} title={t.theme} onClick={settings.turnTheme}>
        {settings.theme === 'dark' ? <Sun size={17} /> : <Moon size={17} />}
      </button>
      {who && (
        <button className="me" title={t.change} onClick={onWho}>
          <b aria-hidden="true">{initials(who)}</b>
          <span>{who}</span>
        </button>
      )}
    </header>
  )
}

/** Two letters of a Latin name, the first of a Chinese one. */
function initials(name: string): string {
  const words = name.trim().split(/\s+/)
  return /^[\p{Script=Han}]/u.test(name)
    ? [...name][0]
    : words
        .slice(0, 2)
        .map((w) => [...w][0])
        .join('')
        .toUpperCase()
}
