import { useState, type FormEvent } from 'react'
import { useApp } from '../app/context.ts'
import { toLocalTime } from '../i18n/time.ts'
import { Dialog } from '../ui/Dialog.tsx'

interface Props {
  /** RFC 3339. */
  from: string
  to: string
  /** The times have no zone, so the node reads them on the plant's clock. */
  onApply(range: { from: string; to: string }): void
  onClose(): void
}

export function RangeDialog({ from, to, onApply, onClose }: Props) {
  const { t } = useApp()
  const [range, setRange] = useState({
    from: toLocalTime(from).slice(0, 16),
    to: toLocalTime(to).slice(0, 16),
  })
  const isEmpty = !!range.from && !!range.to && range.from >= range.to
  const submit = (event: FormEvent) => {
    event.preventDefault()
    onApply(range)
    onClose()
  }
  return (
    <Dialog title={t.statistics.range} onClose={onClose} className="small">
      <form className="filter-form line-range" onSubmit={submit}>
        {(['from', 'to'] as const).map((end) => (
          <label key={end}>
            {t[end]}
            <input
              type="datetime-local"
              required
              min="1971-01-01T00:00"
              max="9000-01-01T00:00"
              value={range[end]}
              onChange={(event) => setRange({ ...range, [end]: event.target.value })}
            />
          </label>
        ))}
        <p className={isEmpty ? 'hint' : 'muted'} role="status">
          {isEmpty ? t.statistics.emptyRange : t.statistics.rangeHint}
        </p>
        <button type="button" className="button-secondary" onClick={onClose}>
          {t.cancel}
        </button>
        <button className="button-primary" disabled={isEmpty}>
          {t.apply}
        </button>
      </form>
    </Dialog>
  )
}
