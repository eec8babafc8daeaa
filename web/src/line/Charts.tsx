import type { CSSProperties, ReactNode } from 'react'
import type { Params } from '../app/route.ts'
import type { Group, LineData } from './api.ts'
import { allParts, clock, dateAndClock, images, percent, undecided } from './format.ts'
import { useText } from './text.ts'

/** A week's hours fit. */
const maxSamples = 170

/** An axis of shares with round ticks. */
function axis(values: number[]) {
  const least = Math.min(...values),
    most = Math.max(...values)
  const step = [1, 2, 5, 10, 20, 50, 100, 200].find((s) => 4 * s >= 1000 * (most - least)) ?? 250 // per mille
  const low = Math.min(Math.floor((1000 * least) / step) * step, 1000 - step),
    high = Math.max(Math.ceil((1000 * most) / step) * step, low + step)
  const y = (share: number) => (100 * (1000 * share - low)) / (high - low)
  return {
    y,
    ticks: Array.from({ length: (high - low) / step + 1 }, (_, i) => (low + i * step) / 1000),
    at: (share: number): CSSProperties => ({ bottom: `${y(share)}%` }),
    between: (a: number, b: number): CSSProperties => ({
      bottom: `${y(Math.min(a, b))}%`,
      height: `${Math.abs(y(a) - y(b))}%`,
    }),
  }
}

interface PlotProps {
  data: LineData
  samples: Group[]
  scale: ReturnType<typeof axis>
  centre: number
  filter?: Params
  maxLabels: number
  describe(g: Group): string
  draw(g: Group): ReactNode
  children?: ReactNode
}

/** One column for each sample, which links to its images. */
function Plot({
  data,
  samples,
  scale,
  centre,
  filter,
  maxLabels,
  describe,
  draw,
  children,
}: PlotProps) {
  const l = useText(),
    byLot = data.by === 'lot',
    every = Math.ceil(samples.length / maxLabels)
  if (!samples.length) return <p className="dim">{l.nothing}</p>
  const name = (g: Group) =>
    byLot ? (g.lot ?? l.noLot) : data.period === 'week' ? g.from.slice(5, 10) : clock(g.from)
  return (
    <div className="ln-plot">
      {scale.ticks.map((v) => (
        <span key={v} className="ln-tick" style={scale.at(v)}>
          <span>{`${+(100 * v).toFixed(1)} %`}</span>
        </span>
      ))}
      {samples.map((g, i) => {
        const title = `${byLot ? name(g) : dateAndClock(g.from)}: ${describe(g)}`
        return (
          <a
            key={g.from + g.lot}
            href={images(data, { ...filter, from: g.from, to: g.to, lot: g.lot })}
            title={title}
            aria-label={title}
          >
            {draw(g)}
            {i % every === 0 && (
              <span className="ln-label" style={{ maxWidth: `${100 * every}%` }}>
                {name(g)}
              </span>
            )}
          </a>
        )
      })}
      <span className="ln-tick ln-centre" style={scale.at(centre)} />
      {children}
    </div>
  )
}

export function YieldChart({ data }: { data: LineData }) {
  const l = useText(),
    overall = data.samples.total.firstPassYield,
    centre = overall ?? 1
  const samples = data.samples.groups.filter((g) => g.firstPassYield !== null).slice(-maxSamples)
  const scale = axis([centre, 1, ...samples.map((g) => g.firstPassYield!)])
  return (
    <section className="ln-card">
      <div className="ln-row">
        <h2>{l.firstPass}</h2>
        <span>{l.overall(percent(overall))}</span>
      </div>
      <Plot
        {...{ data, samples, scale, centre }}
        maxLabels={6}
        describe={(g) =>
          `${percent(g.firstPassYield)} (${l.some(g.parts.firstPass, g.parts.firstRuns)}), ${l.afterReview} ${percent(g.yieldAfterReview)}`
        }
        draw={({ firstPassYield: v }) => (
          <i
            className={`ln-bar ${v! < centre ? 'ln-real' : 'ln-fine'}`}
            style={scale.between(v!, centre)}
          >
            {samples.length <= 10 && <span>{percent(v).replace(' %', '')}</span>}
          </i>
        )}
      />
    </section>
  )
}

export function ControlChart({ data }: { data: LineData }) {
  const l = useText(),
    { failedShare } = data.samples.total,
    centre = failedShare ?? 0
  const all = data.samples.groups.filter((g) => g.limits),
    samples = all.slice(-maxSamples)
  const atWorst = (g: Group) => (g.parts.fail + undecided(g)) / allParts(g)
  const scale = axis([0, ...samples.flatMap((g) => [atWorst(g), g.limits!.upper])])
  const describe = (g: Group) =>
    `${percent(g.failedShare)} (${l.some(g.parts.fail, allParts(g))}), ${undecided(g)} ${l.undecided}, ` +
    `${g.limits!.beyond ? l.beyond : l.limits} ${percent(g.limits!.lower)} – ${percent(g.limits!.upper)}`
  return (
    <section className="ln-card ln-control">
      <div className="ln-row">
        <h2>{l.control}</h2>
        <span>
          {l.centre(percent(failedShare)) +
            (all.length > maxSamples ? ` · ${l.lastSamples(maxSamples)}` : '')}
        </span>
      </div>
      <Plot
        {...{ data, samples, scale, centre, describe }}
        maxLabels={12}
        filter={{ verdict: 'FAIL' }}
        draw={(g) => (
          <>
            <i className="ln-limits" style={scale.between(g.limits!.lower, g.limits!.upper)} />
            <i
              className="ln-whisker ln-undecided"
              style={scale.between(g.failedShare!, atWorst(g))}
            />
            <i
              className={`ln-point ${g.limits!.beyond ? 'ln-beyond' : 'ln-fine'}`}
              style={scale.at(g.failedShare!)}
            />
          </>
        )}
      >
        <svg viewBox={`0 0 ${samples.length} 100`} preserveAspectRatio="none" aria-hidden="true">
          <polyline
            points={samples.map((g, i) => `${i + 0.5},${100 - scale.y(g.failedShare!)}`).join(' ')}
          />
        </svg>
      </Plot>
      <ul className="ln-legend">
        <li>
          <i className="ln-limits" />
          <span>{l.limits}</span>
        </li>
        <li>
          <i className="ln-beyond" />
          <span>{`${l.beyond}: ${samples.filter((g) => g.limits!.beyond).length}`}</span>
        </li>
        <li>
          <i className="ln-undecided" />
          <span>{l.ifFailed}</span>
        </li>
      </ul>
    </section>
  )
}
