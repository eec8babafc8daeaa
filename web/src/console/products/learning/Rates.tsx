import { Fragment } from 'react'
import { Fold } from '../../../ui/Fold.tsx'
import { usePolled } from '../../../ui/hooks.ts'
import type { ErrorRates, ModelRef, Rate } from '../../../wire.gen.ts'
import { api } from './api.ts'
import { useTexts } from '../../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

/** The node reads thousands of frames for the rates. Milliseconds. */
const pollInterval = 30_000

const percent = (share: number) => (100 * share).toFixed(1)

/** False calls and escapes with their intervals. */
export function RateTable({
  title,
  rates,
  seen,
}: {
  title: string
  rates: ErrorRates
  seen(rate: Rate): string
}) {
  const text = useTexts(texts)
  const rows: [string, Rate][] = [
    [text.falseCallRate, rates.falseCalls],
    [text.escapeRate, rates.escapes],
  ]
  return (
    <table>
      <thead>
        <tr>
          <th>{title}</th>
          <th>{text.rate}</th>
          <th>{text.interval}</th>
          <th>{text.seen}</th>
        </tr>
      </thead>
      <tbody>
        {rows.map(([name, rate]) => (
          <tr key={name}>
            <th scope="row">{name}</th>
            <td>{rate.of ? `${percent(rate.value)} %` : text.unknown}</td>
            <td>{rate.of ? `${percent(rate.low)} – ${percent(rate.high)} %` : '–'}</td>
            <td>{rate.of ? seen(rate) : '–'}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}

/** What operators found in the calls and spot checks of the active version. */
export function LineRates({ model }: { model: ModelRef }) {
  const text = useTexts(texts)
  const { value, error } = usePolled(() => api.lineRates(model.name), pollInterval, model.digest)
  return (
    <>
      {value?.map(
        ({ recipe, returned, escapesAtLeast }) =>
          escapesAtLeast > 0 && (
            <p key={recipe} className="hint">
              {text.atLeast(percent(escapesAtLeast), returned)}
            </p>
          ),
      )}
      <Fold title={text.onTheLine}>
        {value?.map(({ recipe, rates, called, passed, spotCheckEvery }) => (
          <Fragment key={recipe}>
            <RateTable
              title={`${text.recipes} ${recipe}`}
              rates={rates}
              seen={(rate) => String(rate.count)}
            />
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
          </Fragment>
        ))}
      </Fold>
      {error && <p className="error">{error}</p>}
    </>
  )
}
