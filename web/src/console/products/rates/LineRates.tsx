import { call } from '../../../api/routes.ts'
import { Fold } from '../../../ui/Fold.tsx'
import { usePolled } from '../../../ui/hooks.ts'
import type { LineRates as Rates, ModelRef, Rate } from '../../../wire.gen.ts'
import { ErrorText, Note } from '../../ui/layout.tsx'
import { Table } from '../../ui/Table.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

/** The node reads thousands of frames for the rates. Milliseconds. */
const pollInterval = 30_000

const percent = (share: number) => (100 * share).toFixed(1)

/** False calls and escapes with their intervals. */
function RateTable({ rates }: Pick<Rates, 'rates'>) {
  const text = useTexts(texts)
  const rows: [string, Rate][] = [
    [text.falseCallRate, rates.falseCalls],
    [text.escapeRate, rates.escapes],
  ]
  const ifKnown = (show: (rate: Rate) => string, unknown = '–') => ({
    kind: 'number' as const,
    cell: ([, rate]: [string, Rate]) => (rate.of ? show(rate) : unknown),
  })
  return (
    <Table
      label={text.onTheLine}
      rows={rows}
      keyOf={([name]) => name}
      empty=""
      columns={[
        { title: text.mistake, cell: ([name]) => name },
        { title: text.rate, ...ifKnown(({ value }) => `${percent(value)} %`, text.unknown) },
        {
          title: text.interval,
          ...ifKnown(({ low, high }) => `${percent(low)} – ${percent(high)} %`),
        },
        { title: text.seen, ...ifKnown(({ count }) => String(count)) },
      ]}
    />
  )
}

/** What operators found in the calls and spot checks of a product's active version. */
export function LineRates({ recipe, model }: { recipe: string; model: ModelRef }) {
  const text = useTexts(texts)
  const load = async () => {
    const { products } = await call('GET /v1/products', { query: { rates_of: model.name } })
    return products.flatMap(({ lineRates }) => lineRates).find((it) => it.recipe === recipe)
  }
  const { value, error } = usePolled(load, pollInterval, `${recipe} ${model.digest}`)
  if (!value) return <ErrorText error={error} />
  const { rates, called, passed, returned, escapesAtLeast, spotCheckEvery } = value
  return (
    <section className="card">
      {escapesAtLeast > 0 && (
        <Note tone="warning">{text.atLeast(percent(escapesAtLeast), returned)}</Note>
      )}
      <Fold title={text.onTheLine}>
        <RateTable rates={rates} />
        <p className="muted">
          {text.lineBasis(
            called.frames,
            called.good + called.defective,
            passed.frames,
            passed.good + passed.defective,
          )}{' '}
          {passed.waiting > 0 && text.checksWait(passed.waiting)}
        </p>
        {rates.escapes.of === 0 && (
          <p>{spotCheckEvery ? text.decideSpotChecks : text.noSpotChecks}</p>
        )}
      </Fold>
      <ErrorText error={error} />
    </section>
  )
}
