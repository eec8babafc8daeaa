import { apiURL } from '../../api/routes.ts'
import { Explanation } from '../../ui/Explanation.tsx'
import type { StationCapacity } from '../../wire.gen.ts'
import { secondsOf, useFormats } from '../system/format.ts'
import { Card, Note, Status } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import type { StationName } from './api.ts'
import { texts } from './i18n/index.ts'

interface Props {
  capacity: StationCapacity
}

const isLate = (c: StationCapacity) => c.state === 'CAPACITY_STATE_LATE'
const isTight = (c: StationCapacity) => isLate(c) || c.state === 'CAPACITY_STATE_NEAR_LIMIT'
const isMeasuring = (c: StationCapacity) => c.state === 'CAPACITY_STATE_MEASURING'

/** Each node knows the frames of its own cameras. Of those that get frames now, the one that fares worst counts. */
const mostTelling = (a: StationCapacity, b: StationCapacity) =>
  Number(b.partsPerMinute > 0) - Number(a.partsPerMinute > 0) ||
  Number(isLate(b)) - Number(isLate(a)) ||
  b.load - a.load

/** Returns a function that gives a station's figures, whichever node its cameras are connected to. */
export function useCapacity(): (name: StationName) => StationCapacity | undefined {
  const { value } = useResource(apiURL('/v1/nodes'))
  const all = value?.nodes.flatMap(({ status }) => status?.capacity ?? []) ?? []
  return ({ line, station }) =>
    all.filter((c) => c.line === line && c.station === station).toSorted(mostTelling)[0]
}

export const percent = (share: number) => `${Math.round(100 * share)} %`

function useRates({ partsPerMinute, maxPartsPerMinute }: StationCapacity) {
  const { count } = useFormats()
  const format = (rate: number) => count(rate < 10 ? rate.toFixed(1) : Math.round(rate))
  return {
    now: format(partsPerMinute),
    most: maxPartsPerMinute > 0 ? format(maxPartsPerMinute) : '',
  }
}

function CapacityState({ capacity }: Props) {
  const text = useTexts(texts).capacity
  if (isLate(capacity)) return <Status tone="bad">{text.late}</Status>
  return isTight(capacity) && <Status tone="warning">{text.nearLimit}</Status>
}

/** The present rate and the highest, for a table. */
export function Pace({ capacity }: Props) {
  const text = useTexts(texts).capacity
  const { now, most } = useRates(capacity)
  return (
    <>
      {most ? text.ofAbout(now, most) : now} <CapacityState capacity={capacity} />
    </>
  )
}

/** Names the remedies if a station is near its limit or late. */
export function CapacityWarning({ capacity }: Props) {
  const text = useTexts(texts).capacity
  if (!isTight(capacity)) return null
  return (
    <Note tone={isLate(capacity) ? 'bad' : 'warning'}>
      <b>{isLate(capacity) ? text.isLate : text.isNearLimit}</b> {text.remedies}{' '}
      <a href="#products?models">{text.optimize}</a>
    </Note>
  )
}

/** How fast a station runs and could run. */
export function Capacity({ capacity }: Props) {
  const text = useTexts(texts).capacity
  const { count } = useFormats()
  const { now, most } = useRates(capacity)
  const budget = `${count(Math.round(1000 * secondsOf(capacity.budget)))} ms`
  const unknown = isMeasuring(capacity) ? text.measuring : text.none
  const { nodes, dependsOn } = capacity
  const place = nodes === 1 && dependsOn[0] ? text.mostOn(dependsOn[0]) : text.most(nodes)
  const facts = [
    [text.now, now],
    [place, most ? text.about(most) : unknown],
    [text.budgetUsed, text.shareOf(percent(capacity.budgetUsed), budget)],
    [text.load, capacity.load > 0 ? percent(capacity.load) : '–'],
  ]
  return (
    <Card title={text.title} actions={<CapacityState capacity={capacity} />}>
      <dl>
        {facts.map(([name, value]) => (
          <div key={name}>
            <dt className="muted">{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      {dependsOn.length > 0 && <p>{text.dependsOn(dependsOn)}</p>}
      {capacity.limitingLinks.map((link) => (
        <p key={link.node}>
          {text.limitingLink(link.node, count(Math.round(link.megabitsPerSecond)))}
        </p>
      ))}
      <Explanation>
        {text.basis(capacity.frames, capacity.lateFrames)} {most && text.meaning}
      </Explanation>
    </Card>
  )
}
