import { useState, type FormEvent } from 'react'
import { useStation } from '../app/context.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { ask } from '../api/client.ts'
import { useRequest } from '../ui/hooks.ts'
import { apiFilter } from '../app/route.ts'
import type { ViewProps } from '../app/views.ts'
import { ignoredFilters } from './filters.ts'
import './style.css'
import { exportTexts } from './text.ts'

const tableFormats = ['CSV', 'NDJSON', 'Parquet'],
  labelFormats = ['COCO', 'YOLO']
const names = ['line', 'station', 'recipe', 'lot', 'serial', 'defect_class'] as const,
  times = ['from', 'to'] as const

/** A time as an input of type datetime-local takes it. */
function localTime(text: string | null): string {
  const at = new Date(text ?? '')
  return Number.isNaN(at.getTime())
    ? ''
    : new Date(at.getTime() - at.getTimezoneOffset() * 60_000).toISOString().slice(0, 19)
}

/** The browser downloads the file itself: it streams to disk, and marks a download that broke off as failed. */
async function download(url: string): Promise<void> {
  if (!(await fetch(url, { method: 'HEAD' })).ok) await ask(url) // throws the node's reason
  Object.assign(document.createElement('a'), { href: url, download: '' }).click()
}

/** Begins with the filters of the view behind it. Only those that it shows apply. */
export function ExportDialog({ route, onClose }: ViewProps & { onClose(): void }) {
  const x = exportTexts[useStation().language],
    [table, setTable] = useState('parts'),
    { busy, error, run } = useRequest()
  const behind = route.view === 'thresholds' ? { recipe: route.path } : route.params
  const filter = apiFilter(behind),
    ignored = ignoredFilters(behind, table)
  const submit = (e: FormEvent<HTMLFormElement>) => {
    e.preventDefault()
    const query = new URLSearchParams(
      [...new FormData(e.currentTarget)]
        .map(([name, value]) => [name, `${value}`.trim()])
        .filter(([, value]) => value),
    )
    for (const name of times)
      if (query.has(name)) query.set(name, new Date(query.get(name)!).toISOString())
    run(() => download(`/v1/export/${table}?${query}`).then(onClose))
  }
  return (
    <Dialog title={x.title} onClose={onClose} className="export" firm>
      <form onSubmit={submit}>
        <label>
          {x.content}
          <select value={table} onChange={(e) => setTable(e.target.value)}>
            {Object.entries(x.tables).map(([value, title]) => (
              <option key={value} value={value}>
                {title}
              </option>
            ))}
          </select>
        </label>
        <label>
          {x.format}
          <select name="format">
            {(table === 'labels' ? labelFormats : tableFormats).map((f) => (
              <option key={f} value={f.toLowerCase()}>
                {f}
              </option>
            ))}
          </select>
        </label>
        {times.map((name) => (
          <label key={name}>
            {x[name]}
            <input
              name={name}
              type="datetime-local"
              step="1"
              defaultValue={localTime(filter.get(name))}
            />
          </label>
        ))}
        {names.map((name) => (
          <label key={name} hidden={name === 'defect_class' && table === 'parts'}>
            {x[name]}
            <input
              name={name}
              defaultValue={filter.get(name) ?? ''}
              disabled={name === 'defect_class' && table === 'parts'}
            />
          </label>
        ))}
        <p className="dim">{table === 'labels' ? x.aboutLabels : x.aboutTables}</p>
        {ignored.length > 0 && (
          <p className="hint">{x.ignored(ignored.map((name) => x.filters[name]))}</p>
        )}
        {error && <p role="alert">{error}</p>}
        <div>
          <button type="button" className="plain" onClick={onClose}>
            {x.cancel}
          </button>
          <button className="go" disabled={busy}>
            {x.download}
          </button>
        </div>
      </form>
    </Dialog>
  )
}
