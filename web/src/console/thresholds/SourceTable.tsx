import { shortName } from '../../api/enums.ts'
import type { SourceCounts } from '../../wire.gen.ts'
import { upperLimit } from '../teach/confidence.ts'
import { Table } from '../ui/Table.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { isFairSample } from './outcome.ts'

interface Props {
  label: string
  counts: SourceCounts[]
  /** The counts to compare with. */
  before?: SourceCounts[]
  withLimits?: boolean
}

/** The flagged good parts and the passed bad parts of each source. */
export function SourceTable({ label, counts, before, withLimits }: Props) {
  const text = useTexts(texts)
  const cell = (errors: 'flagged' | 'missed', parts: 'good' | 'bad') => (row: SourceCounts) => {
    if (row[parts] === 0) return '–'
    const old = before?.find(({ source }) => source === row.source)
    const [n, of] = upperLimit(row[errors], row[parts])
    return (
      <span className="versions-stamp">
        <span>
          {!!old?.[parts] && (
            <span className="muted">{`${text.outOf(old[errors], old[parts])} → `}</span>
          )}
          <b>{text.outOf(row[errors], row[parts])}</b>
        </span>{' '}
        {withLimits && isFairSample(row) && (
          <span className="muted">{text.upTo((100 * n) / of)}</span>
        )}
      </span>
    )
  }
  return (
    <Table
      label={label}
      rows={counts.toSorted((a, b) => a.source.localeCompare(b.source))}
      keyOf={({ source }) => source}
      empty=""
      columns={[
        {
          title: text.source,
          cell: ({ source }) => text.sources[shortName(source, 'SCORE_SOURCE_')],
        },
        { title: text.flagged, kind: 'number', cell: cell('flagged', 'good') },
        { title: text.missed, kind: 'number', cell: cell('missed', 'bad') },
      ]}
    />
  )
}
