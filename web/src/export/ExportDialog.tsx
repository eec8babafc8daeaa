import { X } from 'lucide-react'
import { useState, type FormEvent } from 'react'
import { fetchResponse } from '../api/http.ts'
import { apiURL } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import { filterNames, toApiFilter, type Filter, type Route } from '../app/route.ts'
import { plantZone, toLocalTime } from '../i18n/time.ts'
import { formatFilterValue } from '../review/FilterBar.tsx'
import { Dialog } from '../ui/Dialog.tsx'
import { useRequest } from '../ui/hooks.ts'
import { exportQuery, shownRecords, showsList, type ShownRecords } from './shown.ts'
import './style.css'

/** The first is proposed, because a spreadsheet opens it with every serial unchanged. */
const tableFormats = ['XLSX', 'CSV', 'NDJSON', 'Parquet']
const ownFormats: Record<string, string[] | undefined> = {
  values: [...tableFormats, 'DFQ'],
  labels: ['COCO', 'YOLO'],
}
const textFields = ['line', 'station', 'recipe', 'lot', 'serial', 'class'] as const
const timeFields = ['from', 'to'] as const
const editable: readonly string[] = [...textFields, ...timeFields]

/** The node may have to read a whole table before it can say that the table is too large. Milliseconds. */
const checkTimeout = 600_000

/** The browser downloads the file itself: it streams to disk, and marks a download that broke off as failed. */
async function download(url: string, signal: AbortSignal): Promise<void> {
  await fetchResponse(url, { method: 'HEAD', signal }, checkTimeout).catch(async () => {
    // Only the answer to a GET has the node's reason, which this throws.
    await (await fetchResponse(url, { signal }, checkTimeout)).body?.cancel()
  })
  Object.assign(document.createElement('a'), { href: url, download: '' }).click()
}

/** A day becomes its start and its end, which the form can edit. */
function withTimes({ day, ...filter }: Filter): Filter {
  const times = toApiFilter({ day, ...filter })
  return { ...filter, from: times.get('from') ?? '', to: times.get('to') ?? '' }
}

/** Begins with exactly the records of the view behind it. */
export function ExportDialog({ route, onClose }: { route: Route; onClose(): void }) {
  const { t } = useApp()
  const [table, setTable] = useState<keyof typeof t.export.tables>(
    showsList(route) ? 'results' : 'parts',
  )
  const [shown] = useState(() => {
    const { filter, ...rest } = shownRecords(route)
    return { ...rest, filter: withTimes(filter) }
  })
  const [records, setRecords] = useState<ShownRecords>(shown)
  const { busy, error, run, cancel } = useRequest()
  // A time that nobody edits keeps its instant, which the text of its field may not identify.
  const edit = (name: keyof Filter) => (event: { target: { value: string } }) =>
    setRecords({ ...records, filter: { ...records.filter, [name]: event.target.value.trim() } })
  const close = () => {
    cancel()
    onClose()
  }
  const submit = (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault()
    const filter = exportQuery(records)
    filter.set('format', `${new FormData(event.currentTarget).get('format')}`)
    const url = apiURL('/v1/export/{table}', { path: { table }, filter })
    run(({ signal }) => download(url, signal).then(onClose))
  }
  return (
    <Dialog title={t.export.title} onClose={close} className="export" persistent>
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
            {t.export[name](plantZone())}
            <input
              type="datetime-local"
              step="1"
              defaultValue={toLocalTime(shown.filter[name] ?? '')}
              onChange={edit(name)}
            />
          </label>
        ))}
        {textFields.map((name) => (
          <label key={name}>
            {t[name]}
            <input defaultValue={shown.filter[name]} onChange={edit(name)} />
          </label>
        ))}
        <FurtherCriteria records={records} onChange={setRecords} />
        <p className="muted">{table === 'labels' ? t.export.aboutLabels : t.export.aboutTables}</p>
        {error && <p role="alert">{error}</p>}
        <div>
          <button type="button" className="button-secondary" onClick={close}>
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

/** The criteria that have no field in the form. A click removes one. */
function FurtherCriteria({
  records,
  onChange,
}: {
  records: ShownRecords
  onChange(records: ShownRecords): void
}) {
  const app = useApp()
  const { t } = app
  const { list, filter, loss } = records
  const chip = (title: string, value: string, without: Partial<ShownRecords>) => (
    <button
      key={title}
      type="button"
      className="tool-button filter-chip"
      title={t.remove(title)}
      onClick={() => onChange({ ...records, ...without })}
    >
      {title} <b>{value}</b>
      <X size={15} />
    </button>
  )
  return (
    <p className="export-criteria">
      {list !== 'results' && chip(t.export.list, t.lists[list], { list: 'results' })}
      {loss && chip(t.export.reason, loss.label, { loss: undefined })}
      {filterNames.map((name) => {
        const value = filter[name]
        if (!value || editable.includes(name)) return null
        const without = { filter: { ...filter, [name]: '' } }
        return chip(t[name], formatFilterValue(name, value, app), without)
      })}
    </p>
  )
}
