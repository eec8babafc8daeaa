import { useState } from 'react'
import { call, nonEmpty } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import { href } from '../app/route.ts'
import { characteristicName, formatLimits } from '../details/values.ts'
import { formatFixed, type Texts } from '../i18n/index.ts'
import { Explanation } from '../ui/Explanation.tsx'
import { usePolled } from '../ui/hooks.ts'
import { formatterFor, Histogram, RunChart, type Level } from '../ui/RunChart.tsx'
import type { Characteristic } from '../wire.gen.ts'
import type { LineData } from './api.ts'
import { isDimension, joinNames } from './format.ts'
import { PlainTable } from './PlainTable.tsx'

/** Each request reads up to 1000 results of a recipe. Milliseconds. */
const pollInterval = 30_000
const indices = { cp: 'Cp', cpk: 'Cpk', pp: 'Pp', ppk: 'Ppk' } as const
const capableFrom = 1.33
/** The node gives no capability for fewer values, and their control limits would mean little. */
const minForCapability = 20

const hasLimits = ({ value }: Characteristic) => (value!.min ?? value!.max) !== undefined
const nameOf = ({ region, value }: Characteristic, t: Texts) =>
  characteristicName(region, value!.name, t)
const placeOf = (c: Characteristic) =>
  joinNames([c.recipe, ...c.camera.split('/').slice(1), c.view])
const meanOf = (c: Characteristic) =>
  `${formatterFor(10 * c.meanMovingRange)(c.mean)} ${c.value!.unit}`
const keyOf = (c: Characteristic) =>
  [
    c.camera,
    c.recipe,
    c.view,
    c.region,
    c.value!.name,
    c.value!.unit,
    c.value!.min,
    c.value!.max,
  ].join()

const Index = ({ value }: { value?: number }) => (
  <span className={(value ?? Infinity) < capableFrom ? 'line-poor' : ''}>
    {value === undefined ? '–' : formatFixed(value, 2)}
  </span>
)

/** What tools have measured: a row for each number, and the charts of the chosen one. */
export function Characteristics({ data }: { data: LineData }) {
  const { t, operator } = useApp()
  const text = t.characteristics
  const { line, station, from, to } = data.filter
  const query = nonEmpty({ line, station, from, to })
  // An open range ends at the present, which moves with each refresh of the view.
  const key = href(operator, { ...data.params, line, from })
  const isOpen = data.period === 'range' && !data.params.to
  const load = () =>
    call('GET /v1/characteristics', { query: isOpen ? nonEmpty({ line, station, from }) : query })
  const { value, error } = usePolled(load, pollInterval, key)
  const [chosenKey, setChosenKey] = useState('')
  const all = value?.characteristics.toSorted((a, b) => +hasLimits(b) - +hasLimits(a)) ?? []
  const chosen = all.find((c) => keyOf(c) === chosenKey) ?? all.at(0)
  if (!chosen && !error) return null
  const names = all.some(isDimension) ? (Object.keys(indices) as (keyof typeof indices)[]) : []
  return (
    <section className="line-card line-wide" aria-label={text.title}>
      <h2>{text.title}</h2>
      {error && <p className="line-note">{t.statistics.stale(error)}</p>}
      {chosen && chosen.count >= minForCapability && <Charts of={chosen} />}
      <div className="line-values">
        <PlainTable
          titles={[
            text.value,
            text.count,
            text.outside,
            text.mean,
            ...names.map((it) => indices[it]),
          ]}
          rows={all.map((c) => [
            <button key="name" aria-pressed={c === chosen} onClick={() => setChosenKey(keyOf(c))}>
              <b>{nameOf(c, t)}</b> {formatLimits(c.value!, t)}
              <small>{placeOf(c)}</small>
            </button>,
            c.count,
            <span key="outside" className={c.outside ? 'line-poor' : ''}>
              {hasLimits(c) ? c.outside : '–'}
            </span>,
            meanOf(c),
            ...names.map((name) => isDimension(c) && <Index key={name} value={c[name]} />),
          ])}
        />
      </div>
    </section>
  )
}

function Charts({ of: c }: { of: Characteristic }) {
  const { t } = useApp()
  const text = t.characteristics
  const mean: Level = { at: c.mean, kind: 'centre' }
  return (
    <>
      <p>
        <b>{nameOf(c, t)}</b>{' '}
        <span className="muted">{text.basis(c.count, c.since.slice(0, 16))}</span>
      </p>
      <div className="line-value-charts">
        <RunChart
          title={text.individuals(c.latest.length)}
          values={c.latest}
          levels={[
            mean,
            { at: c.lowerControlLimit, kind: 'control' },
            { at: c.upperControlLimit, kind: 'control' },
          ]}
          isUnusual={(x) => x < c.lowerControlLimit || x > c.upperControlLimit}
        />
        <RunChart
          title={text.movingRange}
          values={c.latest.slice(1).map((x, i) => Math.abs(x - c.latest[i]))}
          levels={[
            { at: c.meanMovingRange, kind: 'centre' },
            { at: c.movingRangeLimit, kind: 'control' },
            { at: 0, kind: 'control' },
          ]}
          isUnusual={(x) => x > c.movingRangeLimit}
        />
        <ToleranceHistogram of={c} />
      </div>
    </>
  )
}

function ToleranceHistogram({ of: c }: { of: Characteristic }) {
  const { min, max } = c.value!
  return (
    <Histogram
      title={useApp().t.characteristics.histogram}
      counts={c.histogram}
      values={[c.histogramFrom, c.histogramTo]}
      levels={[
        { at: min, kind: 'limit' },
        { at: max, kind: 'limit' },
        { at: c.mean, kind: 'centre' },
      ]}
    />
  )
}

/** The histogram of each value that has limits, and the capability of each dimension, for a lot report. */
export function Capabilities({ of, truncated }: { of: Characteristic[]; truncated: boolean }) {
  const { t } = useApp()
  const text = t.characteristics
  const limited = of.filter(hasLimits)
  if (limited.length === 0) return null
  const indicesOf = (c: Characteristic) => (isDimension(c) ? (['cpk', 'ppk'] as const) : [])
  return (
    <section className="line-card" aria-label={text.title}>
      <h2>{text.title}</h2>
      {truncated && <p className="line-note">{text.truncated}</p>}
      <div className="line-capabilities">
        {limited.map((c) => (
          <article key={keyOf(c)} aria-label={nameOf(c, t)}>
            <p>
              <b>{nameOf(c, t)}</b> {formatLimits(c.value!, t)}
            </p>
            <p className="muted">{placeOf(c)}</p>
            <PlainTable
              titles={[
                text.count,
                text.outside,
                text.mean,
                ...indicesOf(c).map((name) => indices[name]),
              ]}
              rows={[
                [
                  c.count,
                  c.outside,
                  meanOf(c),
                  ...indicesOf(c).map((name) => <Index key={name} value={c[name]} />),
                ],
              ]}
            />
            {isDimension(c) && c.cpk === undefined && (
              <p className="muted">
                {c.count < minForCapability ? text.tooFew(minForCapability) : text.noSpread}
              </p>
            )}
            <ToleranceHistogram of={c} />
          </article>
        ))}
      </div>
      {limited.some(isDimension) && <Explanation>{text.capabilityHint(capableFrom)}</Explanation>}
    </section>
  )
}
