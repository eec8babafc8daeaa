import { useState, type FormEvent } from 'react'
import { fetchJSON } from '../api/http.ts'
import { apiURL } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import { toApiFilter } from '../app/route.ts'
import type { ViewProps } from '../app/views.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { useRequest } from '../ui/hooks.ts'
import { ignoredFilters } from './filters.ts'
import './style.css'

const tableFormats = ['CSV', 'NDJSON', 'Parquet']
const ownFormats: Record<string, string[] | undefined> = {
  values: [...tableFormats, 'DFQ'],
  labels: ['COCO', 'YOLO'],
}
const textFields = ['line', 'station', 'recipe', 'lot', 'serial', 'defect_class'] as const
const timeFields = ['from', 'to'] as const

/** A time as an input of type datetime-local takes it. */
function toInputTime(text: string | null): string {
  const at = new Date(text ?? '')
  return Number.isNaN(at.getTime())
    ? ''
    : new Date(at.getTime() - at.getTimezoneOffset() * 60_000).toISOString().slice(0, 19)
}

/** The browser downloads the file itself: it streams to disk, and marks a download that broke off as failed. */
async function download(url: string): Promise<void> {
  if (!(await fetch(url, { method: 'HEAD' })).ok) await fetchJSON(url) // throws the node's reason
  Object.assign(document.createElement('a'), { href: url, download: '' }).click()
}

/** Begins with the filters of the view behind it. Only those that it shows apply. */
export function ExportDialog({ route, onClose }: ViewProps & { onClose(): void }) {
  const { t } = useApp()
  const [table, setTable] = useState<keyof typeof t.export.tables>('parts')
  const { busy, error, run } = useRequest()
  const viewFilter = route.view === 'products' ? { recipe: route.path.split('/')[0] } : route.params
  const filter = toApiFilter(viewFilter)
  const ignored = ignoredFilters(viewFilter, table)
  const submit = (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault()
    const query = new URLSearchParams(
      [...new FormData(event.currentTarget)]
        .map(([name, value]) => [name, `${value}`.trim()])
        .filter(([, value]) => value),
    )
    for (const name of timeFields) {
      if (query.has(name)) query.set(name, new Date(query.get(name)!).toISOString())
    }
    run(() =>
      download(apiURL('/v1/export/{table}', { path: { table }, filter: query })).then(onClose),
    )
  }
  return (
    <Dialog title={t.export.title} onClose={onClose} className="export" persistent>
      <form onSubmit={submit}>
        <label>
          {t.export.content}
          <select value={table} onChange={(event) => setTable(event.target.value as typeof table)}>
            {Object.entries(t.export.tables).map(([value, title]) => (
              <option key={value} value={value}>
                {title}
              </option>
            ))}
          </select>
        </label>
        <label>
          {t.export.format}
          <select name="format">
            {(ownFormats[table] ?? tableFormats).map((format) => (
              <option key={format} value={format.toLowerCase()}>
                {format}
              </option>
            ))}
          </select>
        </label>
        {timeFields.map((name) => (
          <label key={name}>
            {t.export.fields[name]}
            <input
              name={name}
              type="datetime-local"
              step="1"
              defaultValue={toInputTime(filter.get(name))}
            />
          </label>
        ))}
        {textFields.map((name) => (
          <label key={name} hidden={name === 'defect_class' && table === 'parts'}>
            {t.export.fields[name]}
            <input
              name={name}
              defaultValue={filter.get(name) ?? ''}
              disabled={name === 'defect_class' && table === 'parts'}
            />
          </label>
        ))}
        <p className="muted">{table === 'labels' ? t.export.aboutLabels : t.export.aboutTables}</p>
        {ignored.length > 0 && (
          <p className="hint">{t.export.ignored(ignored.map((name) => t.export.filters[name]))}</p>
        )}
        {error && <p role="alert">{error}</p>}
        <div>
          <button type="button" className="button-secondary" onClick={onClose}>
            {t.export.cancel}
          </button>
          <button className="button-primary" disabled={busy}>
            {t.export.download}
          </button>
        </div>
      </form>
    </Dialog>
  )
}
