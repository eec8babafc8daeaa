// One lot on paper: whether it may ship, its counts, what has judged it, and what is still open.
import { Printer } from 'lucide-react'
import type { ReactNode } from 'react'
import { call } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import { navigate, type Params } from '../app/route.ts'
import { useShownRecords } from '../export/shown.ts'
import { formatDateTime, formatModels } from '../i18n/index.ts'
import { formatOffset } from '../i18n/time.ts'
import { parseVerdict } from '../state/item.ts'
import { stopOf } from '../state/stop.ts'
import { Dialog } from '../ui/Dialog.tsx'
import { Explanation } from '../ui/Explanation.tsx'
import { usePolled } from '../ui/hooks.ts'
import { ProductVersion } from '../ui/ProductVersion.tsx'
import { StopLine } from '../ui/stops.tsx'
import { TextPrompt } from '../ui/TextPrompt.tsx'
import type { ListResultsResponse } from '../wire.gen.ts'
import { listLostParts, stats, stoppedReason } from './api.ts'
import { Capabilities } from './Characteristics.tsx'
import { Pareto } from './Defects.tsx'
import {
  countedBy,
  formatCount,
  formatPercent,
  formatStopped,
  partCount,
  undecided,
} from './format.ts'
import { Losses } from './Losses.tsx'
import { PartClasses } from './PartClasses.tsx'
import { PlainTable } from './PlainTable.tsx'
import { Shipping } from './Shipping.tsx'
import { Totals } from './Totals.tsx'
import { Unobserved } from './Unobserved.tsx'

/** Milliseconds. */
const pollInterval = 60_000
/** The statistics are sums of quarter hours. Milliseconds. */
const quarterHour = 900_000
const listedFrames = 200
/** More would push the lot's figures off the first page. */
const listedStops = 10

interface LotName {
  line: string
  lot: string
}

/** Asks for one product after the other, because each request may read 10,000 results. */
async function loadValues(filter: LotName, products: string[]) {
  const answers = []
  for (const recipe of products) {
    answers.push(await call('GET /v1/characteristics', { query: { ...filter, recipe } }))
  }
  return {
    of: answers.flatMap((it) => it.characteristics),
    truncated: answers.some((it) => it.truncated),
  }
}

async function loadLot(filter: LotName) {
  const lot = await call('GET /v1/lot', { query: filter })
  const times = lot.revisions.flatMap(({ first, last }) => [Date.parse(first!), Date.parse(last!)])
  // A part counts from its first frame, which may have come before the one that named its lot.
  const quarter = (at: number, later: number) =>
    new Date((Math.floor(at / quarterHour) + later) * quarterHour).toISOString()
  const all = {
    ...filter,
    from: quarter(Math.min(...times), -96),
    to: quarter(Math.max(...times), 1),
  }
  const query = { ...filter, page_size: listedFrames }
  const products = [...new Set(lot.revisions.flatMap(({ recipe }) => recipe?.name || []))]
  const [counts, losses, classes, sorted, { recipes }, held, waiting, measured, stopped] =
    await Promise.all([
      // An unobserved period of the lot can begin long after its last part.
      stats({ ...all, to: quarter(Math.max(...times), 96), by: 'station' }),
      stats({ ...all, by: 'named_reason' }),
      stats({ ...all, by: 'class' }),
      stats({ ...all, by: 'part_class' }),
      call('GET /v1/recipes'),
      call('GET /v1/results', { query: { ...query, held: true } }),
      call('GET /v1/results', { query: { ...query, open: true } }),
      loadValues(filter, products),
      listLostParts({ ...filter, reason: stoppedReason }, Math.min(lot.stoppedParts, listedStops)),
    ])
  return {
    ...lot,
    filter: { ...filter },
    counts,
    losses,
    classes: classes.groups,
    partClasses: sorted.groups,
    recipes: recipes.filter(({ ref }) => products.includes(ref.name)),
    held,
    waiting,
    products,
    measured,
    stoppedFrames: stopped.frames,
  }
}

export function LotReport(name: LotName) {
  const { t } = useApp()
  const { value, error } = usePolled(() => loadLot(name), pollInterval, '')
  const now = value?.counts.now
  useShownRecords(countedBy({ ...name }))
  return (
    <main className="line-view line-lot printable">
      <div className="line-head">
        <div className="grow">
          <h1>{t.lotReport.titleOf(name.lot, name.line)}</h1>
          {value && (
            <p>
              {t.product} <b>{value.products.join(', ')}</b>
            </p>
          )}
          <p className="muted">
            {now
              ? `${t.statistics.asOf(formatDateTime(now))} (${formatOffset(now)})`
              : !error && t.loading}
          </p>
        </div>
        <button className="tool-button" onClick={() => print()}>
          <Printer size={17} />
          <span>{t.statistics.print}</span>
        </button>
      </div>
      {error && (
        <p className="line-note" role="alert">
          {value ? t.statistics.stale(error) : error}
        </p>
      )}
      {value && <Shipping lot={value} isStale={!!error} />}
      {value && <Sections lot={value} />}
    </main>
  )
}

const Section = ({ title, children }: { title: string; children: ReactNode }) => (
  <section className="line-card" aria-label={title}>
    <h2>{title}</h2>
    {children}
  </section>
)

function Sections({ lot }: { lot: Awaited<ReturnType<typeof loadLot>> }) {
  const { t } = useApp()
  const { lotReport: text, statistics, verdicts } = t
  const when = (...times: (string | null | undefined)[]) =>
    times.flatMap((time) => (time ? formatDateTime(time) : [])).join(' – ')
  const frames = (
    title: (n: number) => string,
    { results, totalSize }: ListResultsResponse,
    hint?: string,
  ) => (
    <Section title={title(totalSize)}>
      {hint && totalSize > 0 && <Explanation>{hint}</Explanation>}
      <PlainTable
        titles={[text.serial, statistics.station, text.time, text.outcome, t.interlock]}
        rows={results.map((result) => [
          result.frame?.serial || '–',
          result.key.station,
          when(result.received),
          result.effective?.reason === 'CONTAINED'
            ? text.contained
            : verdicts[parseVerdict(result.effective?.verdict ?? '')],
          result.stopped ? <StopLine key="stop" stop={stopOf(result)} /> : t.interlockAnswers.clear,
        ])}
      />
      {results.length < totalSize && <p className="muted">{text.shown(results.length)}</p>}
    </Section>
  )
  return (
    <>
      <Totals
        figures={{ ...lot.counts.total, stopped: lot.stoppedParts }}
        filter={lot.filter}
        recipes={lot.recipes}
      />
      <Unobserved report={lot.counts} />
      <Section title={text.counts}>
        <PlainTable
          titles={[
            statistics.station,
            statistics.parts,
            verdicts.PASS,
            verdicts.FAIL,
            text.neither,
            statistics.firstPass,
            statistics.afterReview,
            t.stop.title,
          ]}
          rows={lot.counts.groups.map((group) => [
            group.station,
            ...[partCount(group), group.parts.pass, group.parts.fail, undecided(group)].map(
              formatCount,
            ),
            formatPercent(group.firstPassYield),
            formatPercent(group.yieldAfterReview),
            formatStopped(group),
          ])}
        />
      </Section>
      <PartClasses groups={lot.partClasses} />
      <Losses data={lot} />
      <Capabilities {...lot.measured} />
      <Pareto data={lot} />
      <Section title={text.revisions}>
        <PlainTable
          titles={[statistics.station, t.product, text.model, text.frames, text.time]}
          rows={lot.revisions.map(({ station, recipe, model, frames: count, first, last }) => [
            station,
            recipe?.name ? (
              <ProductVersion key={recipe.name} {...{ recipe, model }} at={first} />
            ) : (
              '–'
            ),
            model?.name ? formatModels(model, t) : '–',
            formatCount(count),
            when(first, last),
          ])}
        />
      </Section>
      <Section title={text.checks}>
        {lot.checks.length === 0 && <p className="muted">{text.noChecks}</p>}
        <PlainTable
          titles={[statistics.station, text.time, text.outcome, text.suspect]}
          rows={lot.checks.map(({ station, at, kind, serial, suspect }) => [
            station,
            when(at),
            [text.outcomes[kind] ?? kind, serial].filter(Boolean).join(' · '),
            when(suspect?.from, suspect?.to) || '–',
          ])}
        />
      </Section>
      {frames(text.held, lot.held)}
      {frames(text.waiting, lot.waiting, text.waitingHint)}
    </>
  )
}

/** Offers the lots of a period, and takes the name of any other. */
export function LotDialog({ filter, onClose }: { filter: Params; onClose(): void }) {
  const { t } = useApp()
  const { line, from, to } = filter
  const groups =
    usePolled(() => stats({ line, from, to, by: 'lot' }), pollInterval, '').value?.groups ?? []
  const open = (lot?: string) => navigate('line', { line, lot })
  return (
    <Dialog title={t.lotReport.title} className="line-changes" onClose={onClose}>
      <TextPrompt
        label={t.lotReport.lot}
        initialValue=""
        submitLabel={t.lotReport.open}
        maxLength={128}
        onSubmit={open}
      />
      <ul>
        {groups.toReversed().map(
          ({ lot }) =>
            lot && (
              <li key={lot}>
                <button className="tool-button" onClick={() => open(lot)}>
                  {lot}
                </button>
              </li>
            ),
        )}
      </ul>
    </Dialog>
  )
}
