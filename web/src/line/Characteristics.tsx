import { useState } from 'react'
import { call, nonEmpty } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import { href } from '../app/route.ts'
import { formatLimits } from '../details/values.ts'
import { usePolled } from '../ui/hooks.ts'
import { formatterFor, Histogram, RunChart, type Level } from '../ui/RunChart.tsx'
import type { Characteristic } from '../wire.gen.ts'
import type { LineData } from './api.ts'

/** Each request reads up to 1000 results of a recipe. Milliseconds. */
const pollInterval = 30_000
const indices = { cp: 'Cp', cpk: 'Cpk', pp: 'Pp', ppk: 'Ppk' } as const
const capableFrom = 1.33

const hasLimits = ({ value }: Characteristic) => (value!.min ?? value!.max) !== undefined
const nameOf = ({ region, value }: Characteristic) => `${region} ${value!.name}`
const placeOf = (c: Characteristic) => [c.camera, c.recipe, c.view].filter(Boolean).join(' · ')
const keyOf = (c: Characteristic) =>
  [placeOf(c), nameOf(c), c.value!.unit, c.value!.min, c.value!.max].join()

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
  const names = Object.keys(indices) as (keyof typeof indices)[]
  return (
    <section className="line-card line-control" aria-label={text.title}>
      <h2>{text.title}</h2>
      {error && <p className="line-note">{t.statistics.stale(error)}</p>}
      {chosen && <Charts of={chosen} />}
      <div className="line-values">
        <table>
          <thead>
            <tr>
              {[text.value, text.count, text.outside, text.mean, ...Object.values(indices)].map(
                (title) => (
                  <th key={title}>{title}</th>
                ),
              )}
            </tr>
          </thead>
          <tbody>
            {all.map((c) => (
              <tr key={keyOf(c)}>
                <td>
                  <button aria-pressed={c === chosen} onClick={() => setChosenKey(keyOf(c))}>
                    <b>{nameOf(c)}</b> {formatLimits(c.value!, t)}
                    <small>{placeOf(c)}</small>
                  </button>
                </td>
                <td>{c.count}</td>
                <td className={c.outside ? 'line-poor' : ''}>{hasLimits(c) ? c.outside : '–'}</td>
                <td>{`${formatterFor(10 * c.meanMovingRange)(c.mean)} ${c.value!.unit}`}</td>
                {names.map((name) => (
                  <td key={name} className={(c[name] ?? Infinity) < capableFrom ? 'line-poor' : ''}>
                    {c[name]?.toFixed(2) ?? '–'}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </section>
  )
}

function Charts({ of: c }: { of: Characteristic }) {
  const text = useApp().t.characteristics
  const mean: Level = { at: c.mean, kind: 'centre' }
  return (
    <>
      <p>
        <b>{nameOf(c)}</b>{' '}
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
        <Histogram
          title={text.histogram}
          counts={c.histogram}
          values={[c.histogramFrom, c.histogramTo]}
          levels={[{ at: c.value!.min, kind: 'limit' }, { at: c.value!.max, kind: 'limit' }, mean]}
        />
      </div>
    </>
  )
}
