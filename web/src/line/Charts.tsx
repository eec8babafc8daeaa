import { useState, type CSSProperties, type ReactNode } from 'react'
import { useApp } from '../app/context.ts'
import type { Params } from '../app/route.ts'
import { formatClock, formatDateTime } from '../i18n/time.ts'
import type { LineData } from './api.ts'
import { ChangesDialog, Marks } from './Changes.tsx'
import { failsTooOften, formatPercent, imagesLink, partCount, undecided } from './format.ts'
import type { LineEvent, StatsGroup } from '../wire.gen.ts'

/** A week's hours fit. */
const maxSamples = 170
const maxLabels = 8

/** An axis of shares with round ticks. */
function shareAxis(values: number[]) {
  const min = Math.min(...values)
  const max = Math.max(...values)
  const step =
    [1, 2, 5, 10, 20, 50, 100, 200].find((candidate) => 4 * candidate >= 1000 * (max - min)) ?? 250 // per mille
  const low = Math.min(Math.floor((1000 * min) / step) * step, 1000 - step)
  const high = Math.max(Math.ceil((1000 * max) / step) * step, low + step)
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
  samples: StatsGroup[]
  scale: ReturnType<typeof shareAxis>
  centre: number
  filter?: Params
  describe(group: StatsGroup): string
  draw(group: StatsGroup): ReactNode
  children?: ReactNode
}

/** One column for each sample, which links to its images. */
function Plot({ data, samples, scale, centre, filter, describe, draw, children }: PlotProps) {
  const { t } = useApp()
  const byLot = data.by === 'lot'
  const every = Math.ceil(samples.length / maxLabels)
  if (!samples.length) return <p className="muted">{t.statistics.noParts}</p>
  const name = (group: StatsGroup) => {
    if (byLot) return group.lot ?? t.statistics.noLot
    if (data.by === 'day') return formatDateTime(group.from).slice(5, 10)
    const isOneDay = Date.parse(data.samples.to) - Date.parse(data.samples.from) <= 25 * 3600_000
    return isOneDay ? formatClock(group.from) : formatDateTime(group.from).slice(5)
  }
  const fullName = (group: StatsGroup) =>
    byLot ? name(group) : formatDateTime(group.from).slice(0, data.by === 'day' ? 10 : undefined)
  return (
    <div className="line-plot">
      {scale.ticks.map((share) => (
        <span key={share} className="line-tick" style={scale.at(share)}>
          <span>{`${+(100 * share).toFixed(1)} %`}</span>
        </span>
      ))}
      {samples.map((group, i) => {
        const title = `${fullName(group)}: ${describe(group)}`
        return (
          <a
            key={group.from + group.lot}
            href={imagesLink(data, { ...filter, from: group.from, to: group.to, lot: group.lot })}
            title={title}
            aria-label={title}
          >
            {i % every === 0 && (
              <span className="line-label" style={{ maxWidth: `${100 * every}%` }}>
                {name(group)}
              </span>
            )}
            {draw(group)}
          </a>
        )
      })}
      <span className="line-tick line-centre" style={scale.at(centre)} />
      {children}
    </div>
  )
}

export function YieldChart({ data }: { data: LineData }) {
  const { t } = useApp()
  const overall = data.samples.total.firstPassYield
  const centre = overall ?? 1
  const all = data.samples.groups.filter((group) => group.firstPassYield !== null)
  const samples = all.slice(-maxSamples)
  const describe = ({ firstPassYield, yieldAfterReview, parts }: StatsGroup) =>
    `${formatPercent(firstPassYield)} (${t.statistics.outOf(parts.firstPass, parts.firstRuns)}), ` +
    `${t.statistics.afterReview} ${formatPercent(yieldAfterReview)}`
  const scale = shareAxis([0, 1])
  const [opened, setOpened] = useState<LineEvent[]>()
  return (
    <section className="line-card line-wide">
      <div className="line-row">
        <h2>{t.statistics.firstPass}</h2>
        <span>
          {t.statistics.overall(formatPercent(overall)) +
            (all.length > maxSamples ? ` · ${t.statistics.lastSamples(maxSamples)}` : '')}
        </span>
      </div>
      <Plot
        {...{ data, samples, scale, centre }}
        describe={describe}
        draw={(group) => (
          <i
            className={`line-bar ${failsTooOften(group) ? 'line-real' : 'line-good'}`}
            style={scale.between(0, group.firstPassYield!)}
          >
            {samples.length <= 10 && (
              <span>{formatPercent(group.firstPassYield).replace(' %', '')}</span>
            )}
          </i>
        )}
      >
        <Marks {...{ data, samples }} onOpen={setOpened} />
      </Plot>
      {samples.length > 0 && data.events.length > 0 && (
        <p className="line-legend">{t.changes.hint}</p>
      )}
      {opened && <ChangesDialog data={data} events={opened} onClose={() => setOpened(undefined)} />}
    </section>
  )
}

export function ControlChart({ data }: { data: LineData }) {
  const { t } = useApp()
  const { failedShare } = data.samples.total
  const centre = failedShare ?? 0
  const all = data.samples.groups.filter((group) => group.limits)
  const samples = all.slice(-maxSamples)
  const worstCaseShare = (group: StatsGroup) =>
    (group.parts.fail + undecided(group)) / partCount(group)
  const scale = shareAxis([
    0,
    ...samples.flatMap((group) => [worstCaseShare(group), group.limits!.upper]),
  ])
  const describe = (group: StatsGroup) => {
    const { lower, upper } = group.limits!
    const failed = t.statistics.outOf(group.parts.fail, partCount(group))
    return [
      `${formatPercent(group.failedShare)} (${failed})`,
      `${undecided(group)} ${t.statistics.undecided}`,
      `${t.statistics.limits} ${formatPercent(lower)} – ${formatPercent(upper)}`,
      ...(failsTooOften(group) ? [t.statistics.beyond] : []),
    ].join(', ')
  }
  return (
    <section className="line-card line-wide">
      <div className="line-row">
        <h2>{t.statistics.control}</h2>
        <span>
          {t.statistics.centre(formatPercent(failedShare)) +
            (all.length > maxSamples ? ` · ${t.statistics.lastSamples(maxSamples)}` : '')}
        </span>
      </div>
      <Plot
        {...{ data, samples, scale, centre, describe }}
        filter={{ verdict: 'FAIL' }}
        draw={(group) => (
          <>
            <i
              className="line-limits"
              style={scale.between(group.limits!.lower, group.limits!.upper)}
            />
            <i
              className="line-whisker line-undecided"
              style={scale.between(group.failedShare!, worstCaseShare(group))}
            />
            <i
              className={`line-point ${failsTooOften(group) ? 'line-beyond' : 'line-good'}`}
              style={scale.at(group.failedShare!)}
            />
          </>
        )}
      >
        <svg viewBox={`0 0 ${samples.length} 100`} preserveAspectRatio="none" aria-hidden="true">
          <polyline
            points={samples
              .map((group, i) => `${i + 0.5},${100 - scale.y(group.failedShare!)}`)
              .join(' ')}
          />
        </svg>
      </Plot>
      <ul className="line-legend">
        <li>
          <i className="line-limits" />
          <span>{t.statistics.limits}</span>
        </li>
        <li>
          <i className="line-beyond" />
          <span>{`${t.statistics.beyond}: ${samples.filter(failsTooOften).length}`}</span>
        </li>
        <li>
          <i className="line-undecided" />
          <span>{t.statistics.ifFailed}</span>
        </li>
      </ul>
    </section>
  )
}
