// The bar above a list: which list, a serial, the filters and the layout. It changes nothing but the URL.
import { LayoutGrid, ListFilter, ScanBarcode, X } from 'lucide-react'
import { useEffect, useState, type FormEvent, type KeyboardEvent } from 'react'
import { useApp, type AppContextValue } from '../app/context.ts'
import { filterNames, href, navigate, type Filter, type Params } from '../app/route.ts'
import { formatDateTime, fromLocalTime } from '../i18n/time.ts'
import {
  hasLocalFilter,
  listNames,
  paramsOf,
  type DecisionFilter,
  type Scope,
} from '../state/lists.ts'
import { FilterDialog, filterVerdicts } from './FilterDialog.tsx'

export function FilterBar({ onSearch }: { onSearch(serial: string): void }) {
  const { snapshot, t } = useApp()
  const { scope } = snapshot
  const [editing, setEditing] = useState(false)

  // A search covers all results. Leaving it returns to the list and the filters from before.
  const [scopeBeforeSearch, setScopeBeforeSearch] = useState<Scope>({ list: 'queue', filter: {} })
  if (!scope.filter.serial && scope !== scopeBeforeSearch) setScopeBeforeSearch(scope)

  const toggleGrid = () => navigate(scope.list, paramsOf({ ...scope, grid: !scope.grid }))
  return (
    <div className="filter-bar">
      <ListTabs params={paramsOf(scopeBeforeSearch)} />
      <SerialSearch scopeBeforeSearch={scopeBeforeSearch} onSearch={onSearch} />
      <button className="tool-button" onClick={() => setEditing(true)}>
        <ListFilter size={17} />
        {t.filter}
      </button>
      <FilterChips />
      <span className="grow" />
      <button className="tool-button" aria-pressed={!!scope.grid} onClick={toggleGrid}>
        <LayoutGrid size={17} />
        {t.grid}
      </button>
      {editing && <FilterDialog onClose={() => setEditing(false)} />}
    </div>
  )
}

function ListTabs({ params }: { params: Params }) {
  const { snapshot, t, canDecide } = useApp()
  const { filter, list } = snapshot.scope
  const countsAreExact = !filter.serial && !filter.verdict && !hasLocalFilter(filter)
  const mayHaveHeld = snapshot.heldCount > 0 || !countsAreExact || list === 'held'
  const offered = listNames.filter((name) => name !== 'held' || (canDecide && mayHaveHeld))
  return (
    <nav className="list-tabs" aria-label={t.listsName}>
      {offered.map((name) => (
        <a
          key={name}
          className="tool-button"
          href={href(name, params)}
          aria-current={name === list}
        >
          <span>{t.lists[name]}</span>
          {name !== 'results' && countsAreExact && (
            <span className="count" data-testid={`count-${name}`}>
              {name === 'held' ? snapshot.heldCount : snapshot.openCount}
            </span>
          )}
        </a>
      ))}
    </nav>
  )
}

function blurOnEscape(event: KeyboardEvent<HTMLInputElement>): void {
  if (event.key === 'Escape') event.currentTarget.blur()
}

function SerialSearch({
  scopeBeforeSearch,
  onSearch,
}: {
  scopeBeforeSearch: Scope
  onSearch(serial: string): void
}) {
  const { snapshot, t } = useApp()
  const { scope, scanned } = snapshot
  const [serial, setSerial] = useState('')
  useEffect(() => setSerial(scanned), [scanned])
  useEffect(() => setSerial(scope.filter.serial ?? ''), [scope])

  const backLink = href(scopeBeforeSearch.list, paramsOf(scopeBeforeSearch))
  const submit = (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault()
    event.currentTarget.querySelector('input')!.blur() // so that the next key decides
    if (serial.trim()) onSearch(serial.trim())
    else location.hash = backLink
  }
  return (
    <form role="search" onSubmit={submit}>
      <ScanBarcode size={17} />
      <input
        aria-label={t.findSerial}
        placeholder={t.findSerial}
        value={serial}
        enterKeyHint="search"
        autoCapitalize="none"
        spellCheck={false}
        onFocus={(event) => event.target.select()}
        onChange={(event) => setSerial(event.target.value)}
        onKeyDown={blurOnEscape}
      />
      {scope.filter.serial && (
        <a className="tool-button" aria-label={t.remove(t.serial)} href={backLink}>
          <X size={15} />
        </a>
      )}
    </form>
  )
}

/** The active filters. A click removes one. */
function FilterChips() {
  const app = useApp()
  const { t } = app
  const { scope } = app.snapshot
  return filterNames.map((name) => {
    const value = scope.filter[name]
    if (!value || name === 'serial') return null
    const linkWithout = href(scope.list, { ...paramsOf(scope), [name]: '' })
    return (
      <a
        key={name}
        className="tool-button filter-chip"
        title={t.remove(t[name])}
        href={linkWithout}
      >
        {t[name]} <b>{formatFilterValue(name, value, app)}</b>
        <X size={15} />
      </a>
    )
  })
}

/** A filter's value in the page's words. A value that the page does not know stays as it is. */
export function formatFilterValue(name: keyof Filter, value: string, { t }: AppContextValue) {
  if (name === 'from' || name === 'to') return formatDateTime(fromLocalTime(value)) || value
  if (name === 'decision') return t.decisions[value as DecisionFilter] ?? value
  if (name === 'interlock') return t.interlockAnswers[value] ?? value
  if (name === 'challengeParts' && value === 'none') return t.leftOut
  if (name !== 'verdict') return value
  const verdicts = filterVerdicts.filter((verdict) => value.toUpperCase().includes(verdict))
  return verdicts.map((verdict) => t.verdicts[verdict]).join(', ') || value
}
