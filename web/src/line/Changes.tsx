// The marks on the yield chart, and the defects that rose after each.
import {
  Camera,
  CameraOff,
  ClipboardList,
  Flag,
  GitCommitHorizontal,
  Lightbulb,
  TriangleAlert,
} from 'lucide-react'
import { Fragment, useState } from 'react'
import { call, nonEmpty } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import { href } from '../app/route.ts'
import type { Texts } from '../i18n/en.ts'
import { formatDateTime, modelTitle } from '../i18n/index.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { usePolled } from '../ui/hooks.ts'
import type { DefectSample, LineEvent, StatsGroup } from '../wire.gen.ts'
import type { LineData } from './api.ts'
import { formatPercent, imagesLink, placeEvents } from './format.ts'
import { PlainTable } from './PlainTable.tsx'
import { useClassLabel } from './useClassLabel.ts'

const icons: Record<string, typeof Flag | undefined> = {
  release: GitCommitHorizontal,
  job_order: ClipboardList,
  camera: Camera,
  camera_fault: CameraOff,
  light: Lightbulb,
  failed_check: TriangleAlert,
}
/** A mark is a finger wide. Share of the chart. */
const markSpacing = 0.16

function Icon({ kind = '' }) {
  const Shape = icons[kind] ?? Flag
  return <Shape size={16} aria-hidden />
}

function describe({ kind, time, station, recipe, subject }: LineEvent, t: Texts): string {
  const { release, kinds } = t.changes
  const what =
    kind === 'release'
      ? [release(recipe), subject.includes('@') && `${t.model} ${modelTitle(subject, t)}`]
      : [kinds[kind] ?? kind, station, recipe, subject]
  return [formatDateTime(time!), ...what].filter(Boolean).join(' · ')
}

/** It belongs into a Plot of these samples. */
export function Marks(props: {
  data: LineData
  samples: StatsGroup[]
  onOpen(events: LineEvent[]): void
}) {
  const { t } = useApp()
  const { data, samples } = props
  return placeEvents(data.events, samples, markSpacing).map(({ x, events }) => {
    const title = events.map((event) => describe(event, t)).join('\n')
    const kinds = new Set(events.map(({ kind }) => kind))
    const style = { left: `${100 * x}%` }
    return (
      <Fragment key={x}>
        <i className="line-mark-rule" style={style} />
        <button
          className="line-mark"
          style={style}
          title={title}
          aria-label={events.length > 1 ? `${t.changes.title} ${events.length}: ${title}` : title}
          onClick={() => props.onOpen(events)}
        >
          <Icon kind={kinds.size === 1 ? events[0].kind : ''} />
          {events.length > 1 && events.length}
        </button>
      </Fragment>
    )
  })
}

export function ChangesDialog({
  data,
  events,
  onClose,
}: {
  data: LineData
  events: LineEvent[]
  onClose(): void
}) {
  const { t } = useApp()
  const latestFirst = events.toSorted((a, b) => Date.parse(b.time!) - Date.parse(a.time!))
  const [chosen, setChosen] = useState(0)
  return (
    <Dialog title={t.changes.title} className="line-changes" onClose={onClose}>
      <ul>
        {latestFirst.map((event, i) => (
          <li key={i}>
            <button
              className="tool-button"
              aria-pressed={i === chosen}
              onClick={() => setChosen(i)}
            >
              <Icon kind={event.kind} />
              {describe(event, t)}
            </button>
          </li>
        ))}
      </ul>
      <RisenDefects key={chosen} data={data} event={latestFirst[chosen]} />
      <button className="button-primary" onClick={onClose}>
        {t.close}
      </button>
    </Dialog>
  )
}

function RisenDefects({ data, event }: { data: LineData; event: LineEvent }) {
  const { t } = useApp()
  const text = t.changes
  const classLabel = useClassLabel(data.recipes)
  const where = {
    line: data.filter.line,
    station: event.station || data.filter.station,
    recipe: event.kind === 'release' ? event.recipe : '',
  }
  const query = nonEmpty({ ...where, at: event.time })
  const { value, error } = usePolled(() => call('GET /v1/defect-change', { query }), 30_000, '')
  if (!value) return <p role="status">{error ?? t.loading}</p>
  const before = value.before!
  const after = value.after!
  if (!before.frames || !after.frames) return <p>{text.noFrames}</p>

  // The empty name stands for the frames that were not inspected.
  const countOf = (sample: DefectSample, name: string) =>
    name ? (sample.kinds[name] ?? 0) : sample.notInspected
  const riseOf = (name: string) =>
    countOf(after, name) / after.frames - countOf(before, name) / before.frames
  const risen = ['', ...Object.keys(after.kinds)]
    .filter((name) => riseOf(name) > 0)
    .sort((a, b) => riseOf(b) - riseOf(a))
  const filter = { ...where, from: event.time!, to: after.to ?? undefined }
  // No list has only the frames that were not inspected, but the line view has their reasons.
  const linkTo = (name: string) =>
    name ? imagesLink({ filter }, { class: name }) : href('line', { ...filter, recipe: '' })
  const rows = risen.map((name) => [
    <a key={name} href={linkTo(name)}>
      {name ? classLabel(name) : text.notInspected}
    </a>,
    ...[before, after].map(
      (sample) =>
        `${formatPercent(countOf(sample, name) / sample.frames)} (${countOf(sample, name)})`,
    ),
    t.statistics.points(`+${(100 * riseOf(name)).toFixed(1)}`),
  ])
  return (
    <>
      {rows.length === 0 && <b>{text.nothingRose}</b>}
      <PlainTable titles={[text.defect, text.before, text.after, text.change]} rows={rows} />
      <p className="muted">{text.compared(before.frames, after.frames)}</p>
    </>
  )
}
