// The bar above a list: which list, a serial, the filters and the layout. It changes nothing but the URL.
import { LayoutGrid, ListFilter, ScanBarcode, X } from 'lucide-react'
import { useEffect, useRef, useState, type FormEvent } from 'react'
import { useStation } from '../app/context.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { decisions, isNarrowed, lists, paramsOf, type List } from '../state/lists.ts'
import { filterNames, go, href, type Filter } from '../app/route.ts'
import { localTime } from '../i18n/en.ts'

const verdicts = ['FAIL', 'REVIEW', 'UNDETERMINED', 'PASS'] as const

export function Finder({ onSerial }: { onSerial(serial: string): void }) {
  const {
    s: { scope, scanned, left, held },
    t,
    language,
    mayDecide,
  } = useStation()
  const [editing, setEditing] = useState(false),
    [serial, setSerial] = useState('')
  const params = paramsOf(scope),
    searching = !!scope.filter.serial
  useEffect(() => setSerial(scanned), [scanned])
  useEffect(() => setSerial(scope.filter.serial ?? ''), [scope])
  // A search looks at all results. Leaving it leads back to the list and filters from before.
  const before = useRef({ list: 'queue' as List, params: {} })
  if (!searching) before.current = { list: scope.list, params }
  const submit = (e: FormEvent<HTMLFormElement>) => {
    e.preventDefault()
    e.currentTarget.querySelector('input')!.blur() // the next key decides
    if (serial.trim()) onSerial(serial.trim())
    else go(before.current.list, before.current.params)
  }
  const shown = (name: keyof Filter, value: string) =>
    (name === 'from' || name === 'to'
      ? localTime(value, language)
      : name === 'verdict'
        ? verdicts
            .filter((v) => value.toUpperCase().includes(v))
            .map((v) => t[v])
            .join(', ')
        : name === 'decision'
          ? t.decisions[value as (typeof decisions)[number]]
          : value) || value
  const counted = !searching && !scope.filter.verdict && !isNarrowed(scope.filter)
  return (
    <div className="finder">
      <nav className="lists" aria-label={t.listsName}>
        {lists
          .filter((l) => l !== 'held' || mayDecide)
          .map((l) => (
            <a
              key={l}
              className="tool"
              href={href(l, before.current.params)}
              aria-current={l === scope.list}
            >
              <span>{t.lists[l]}</span>
              {l !== 'results' && counted && (
                <span className="count" data-testid={`count-${l}`}>
                  {l === 'held' ? held : left}
                </span>
              )}
            </a>
          ))}
      </nav>
      <form role="search" onSubmit={submit}>
        <ScanBarcode size={17} />
        <input
          aria-label={t.findSerial}
          placeholder={t.findSerial}
          value={serial}
          enterKeyHint="search"
          autoCapitalize="none"
          spellCheck={false}
          onFocus={(e) => e.target.select()}
          onChange={(e) => setSerial(e.target.value)}
          onKeyDown={(e) => {
            if (e.key === 'Escape') e.currentTarget.blur()
          }}
        />
        {searching && (
          <a
            className="tool"
            aria-label={t.remove(t.serial)}
            href={href(before.current.list, before.current.params)}
          >
            <X size={15} />
          </a>
        )}
      </form>
      <button className="tool" onClick={() => setEditing(true)}>
        <ListFilter size={17} />
        {t.filter}
      </button>
      {filterNames.map(
        (name) =>
          name !== 'serial' &&
          scope.filter[name] && (
            <a
              key={name}
              className="tool applied"
              title={t.remove(t[name])}
              href={href(scope.list, { ...params, [name]: '' })}
            >
              {t[name]} <b>{shown(name, scope.filter[name])}</b>
              <X size={15} />
            </a>
          ),
      )}
      <span className="grow" />
      <button
        className="tool"
        aria-pressed={!!scope.grid}
        onClick={() => go(scope.list, paramsOf({ ...scope, grid: !scope.grid }))}
      >
        <LayoutGrid size={17} />
        {t.grid}
      </button>
      {editing && <FilterDialog onClose={() => setEditing(false)} />}
    </div>
  )
}

function FilterDialog({ onClose }: { onClose(): void }) {
  const {
    s: {
      scope,
      queue: { boards },
    },
    t,
    name,
  } = useStation()
  const [filter, setFilter] = useState(scope.filter)
  const bind = (field: keyof Filter, also: Filter = {}) => ({
    value: filter[field] ?? '',
    onChange: (e: { target: { value: string } }) =>
      setFilter({ ...filter, ...also, [field]: e.target.value }),
  })
  const classes = new Map(
    boards.flatMap((b) => b.calls.map((c) => [c.class, name(b, c.class)] as const)),
  )
  const suggested = {
    line: boards.map((b) => b.result.key?.line),
    station: boards.map((b) => b.result.key?.station),
    recipe: boards.map((b) => b.result.frame?.recipe),
    class: [...classes.keys()],
    lot: boards.map((b) => b.result.frame?.lot),
  }
  const apply = (to: Filter) => {
    onClose()
    go(scope.list, paramsOf({ ...scope, filter: to }))
  }
  return (
    <Dialog title={t.filter} onClose={onClose} className="small">
      <form
        className="criteria"
        onSubmit={(e) => {
          e.preventDefault()
          apply(filter)
        }}
      >
        {(['line', 'station', 'recipe', 'class', 'lot'] as const).map((field) => (
          <div key={field}>
            <label>
              {t[field]}
              <input list={`known-${field}`} autoCapitalize="none" {...bind(field)} />
            </label>
            <datalist id={`known-${field}`}>
              {[...new Set(suggested[field])]
                .sort()
                .map(
                  (v) =>
                    v && (
                      <option key={v} value={v} label={field === 'class' ? classes.get(v) : v} />
                    ),
                )}
            </datalist>
          </div>
        ))}
        <label>
          {t.day}
          <input type="date" {...bind('day', { from: '', to: '' })} />
        </label>
        <label>
          {t.verdict}
          <select {...bind('verdict')}>
            <option value="">{t.lists.results}</option>
            {verdicts.map((v) => (
              <option key={v} value={v}>
                {t[v]}
              </option>
            ))}
          </select>
        </label>
        <label>
          {t.decision}
          <select {...bind('decision')}>
            <option value="">{t.lists.results}</option>
            {decisions.map((d) => (
              <option key={d} value={d}>
                {t.decisions[d]}
              </option>
            ))}
          </select>
        </label>
        <button type="button" className="plain" onClick={() => apply({})}>
          {t.reset}
        </button>
        <button className="go">{t.apply}</button>
      </form>
    </Dialog>
  )
}
