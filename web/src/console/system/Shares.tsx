// The tables of System > Nodes that say for which line a device works, and which node judges whose images.
import { Explanation } from '../../ui/Explanation.tsx'
import { Card } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { useFormats } from './format.ts'
import type { NamedHistory } from './history.ts'
import { texts } from './i18n/index.ts'

/** The lines' parts are the means over this many intervals, which take a second each. */
const shareIntervals = 10

const add = (sums: Map<string, number>, key: string, n: number) =>
  sums.set(key, (sums.get(key) ?? 0) + n)
const percent = (part: number) => `${Math.round(100 * part)} %`

/** Each device of a node that has worked for a line lately, with the lines' parts of its time, largest first. */
function devicesOf({ name, history }: NamedHistory) {
  const intervals = history.answers ? history.intervals.slice(-shareIntervals) : []
  const period = intervals.reduce((sum, it) => sum + it.seconds, 0)
  const byDevice = new Map<string, Map<string, number>>()
  for (const { device, line, seconds } of intervals.flatMap((it) => it.lines)) {
    byDevice.set(device, add(byDevice.get(device) ?? new Map(), line, seconds / period))
  }
  return [...byDevice.keys()].toSorted().map((device) => ({
    title: `${name} · ${device}`,
    parts: [...byDevice.get(device)!].toSorted(([, a], [, b]) => b - a),
  }))
}

export function LineShares({ nodes }: { nodes: NamedHistory[] }) {
  const text = useTexts(texts).activity
  const devices = nodes.flatMap(devicesOf)
  if (devices.length === 0) return null
  const partsOf = ({ parts }: (typeof devices)[number]) => (
    <div className="line-shares">
      <div className="share-bar" aria-hidden>
        {parts.map(([line, part]) => (
          <span key={line} style={{ width: `${100 * part}%` }} />
        ))}
      </div>
      {parts.map(([line, part]) => (
        <span key={line}>
          {line || text.otherLines} <b>{percent(part)}</b>
        </span>
      ))}
    </div>
  )
  return (
    <Card
      title={text.shares}
      actions={<span className="muted">{text.sharesPeriod(shareIntervals)}</span>}
    >
      <Table
        label={text.shares}
        rows={devices}
        keyOf={({ title }) => title}
        empty=""
        columns={[
          { title: text.device, cell: ({ title }) => <b>{title}</b> },
          { title: text.lines, cell: partsOf },
        ]}
      />
      <Explanation>{text.sharesHint}</Explanation>
    </Card>
  )
}

/** A row for each node that receives frames, and a column for each one that judges. */
export function JudgedBy({ nodes, minutes }: { nodes: NamedHistory[]; minutes: number }) {
  const text = useTexts(texts).activity
  const { count } = useFormats()
  const senders = nodes
    .map(({ name, history }) => {
      const by = new Map<string, number>()
      for (const { kept, forwarded } of history.intervals) {
        if (kept) add(by, name, kept)
        for (const [judge, frames] of Object.entries(forwarded)) add(by, judge, frames)
      }
      return { name, by, total: [...by.values()].reduce((sum, n) => sum + n, 0) }
    })
    .filter(({ total }) => total > 0)
  if (senders.length === 0) return null
  const judges = nodes
    .map(({ name }) => name)
    .filter((name) => senders.some(({ by }) => by.has(name)))
  const share = ({ by, total }: (typeof senders)[number], judge: string) => {
    const frames = by.get(judge)
    if (!frames) return '–'
    return (
      <>
        {count(frames)} <span className="muted">({percent(frames / total)})</span>
      </>
    )
  }
  return (
    <Card title={text.judgedBy} actions={<span className="muted">{text.period(minutes)}</span>}>
      <Table
        label={text.judgedBy}
        rows={senders}
        keyOf={({ name }) => name}
        empty=""
        columns={[
          { title: text.receivedBy, cell: ({ name }) => <b>{name}</b> },
          ...judges.map((judge) => ({
            title: text.judge(judge),
            kind: 'number' as const,
            cell: (sender: (typeof senders)[number]) => share(sender, judge),
          })),
        ]}
      />
      <Explanation>{text.judgedByHint}</Explanation>
    </Card>
  )
}
