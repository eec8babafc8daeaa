// Makes a faster version of an imported model. The node goes on if the dialog is closed or the page is reloaded.
import { useState } from 'react'
import { apiURL, call, longCall } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { formatModels } from '../../i18n/index.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { ProblemText } from '../../problems/ProblemText.tsx'
import { Dialog } from '../../ui/Dialog.tsx'
import { useRequest } from '../../ui/hooks.ts'
import type { ModelRef, Optimization, OptimizationCandidate, Problem } from '../../wire.gen.ts'
import { secondsOf } from '../system/format.ts'
import { upperLimit } from '../teach/confidence.ts'
import { ErrorText, Note, Status } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { linkTo } from './api.ts'
import { optimizeTexts } from './i18n/optimize.ts'
import { Button } from './parts.tsx'

interface Props {
  model: ModelRef
  /** The product on whose page the draft is shown. */
  product: string
  by: string
}

/** Only the node's text says what has gone wrong in these cases. */
const technicalCodes = new Set(['OPTIMIZE_FAILED', 'OPTIMIZE_CANNOT_RUN'])

const Reason = ({ problem }: { problem: Problem }) => (
  <>
    <ProblemText problem={problem} />{' '}
    {technicalCodes.has(problem.code) && <NodeText>{problem.text}</NodeText>}
  </>
)

/** Says why a candidate was dropped, or how much the comparison proves about a kept one. */
function Explanation({ candidate }: { candidate: OptimizationCandidate }) {
  const text = useTexts(optimizeTexts)
  const { precision, dropped, badParts, wrongImages } = candidate
  return (
    <p>
      <b>{precision}</b>{' '}
      {dropped ? (
        <Reason problem={dropped} />
      ) : (
        text.couldLose(badParts, ...upperLimit(0, badParts))
      )}{' '}
      {wrongImages.length > 0 && text.wrongImages(wrongImages.join(', '))}
    </p>
  )
}

type Row = Pick<OptimizationCandidate, 'precision' | 'time'> & Partial<OptimizationCandidate>

function Candidates({ outcome }: { outcome: Optimization }) {
  const text = useTexts(optimizeTexts)
  const floatTime = secondsOf(outcome.floatTime)
  const rows: Row[] = [{ precision: 'float32', time: outcome.floatTime }, ...outcome.candidates]
  const figure = (format: (seconds: number, row: Row) => string | undefined) => (row: Row) =>
    (row.time && format(secondsOf(row.time), row)) ?? '–'
  const time = figure((seconds) => `${(1000 * seconds).toFixed(1)} ms`)
  const speed = figure((seconds) => `${(floatTime / seconds).toFixed(2)}×`)
  const change = figure((_, row) => row.largestChange?.toFixed(3))
  const secondLooks = figure((_, { secondLookShare: share }) =>
    share === undefined ? undefined : `${(100 * share).toFixed(1)} %`,
  )
  const result = ({ variant, dropped }: Row) =>
    variant ? (
      <Status tone={dropped ? 'neutral' : 'good'}>{dropped ? text.dropped : text.kept}</Status>
    ) : (
      text.present
    )
  return (
    <>
      <Table
        label={text.result}
        rows={rows}
        keyOf={(it) => it.precision}
        empty=""
        columns={[
          { title: text.precision, cell: (it) => it.precision },
          { title: text.time, cell: time, kind: 'number' },
          { title: text.speed, cell: speed, kind: 'number' },
          { title: text.change, cell: change, kind: 'number' },
          { title: text.secondLooks, cell: secondLooks, kind: 'number' },
          { title: text.result, cell: result },
        ]}
      />
      {outcome.candidates.map((it) => (
        <Explanation key={it.precision} candidate={it} />
      ))}
    </>
  )
}

function Outcome({ outcome }: { outcome: Optimization }) {
  const { t } = useApp()
  const text = useTexts(optimizeTexts)
  const { problem, candidates, recipes, notes, model } = outcome
  return (
    <>
      {candidates.length > 0 && <Candidates outcome={outcome} />}
      {recipes.map(({ recipe, bad, good }) => (
        <p key={recipe} className="muted">
          {text.compared(recipe, bad, good)}
        </p>
      ))}
      {notes.map((note) => (
        <p key={note.text} className="muted">
          <ProblemText problem={note} />
        </p>
      ))}
      {(problem || candidates.length > 0) && (
        <Note tone={model && !problem ? 'good' : 'warning'}>
          <p role="status">
            {problem && <Reason problem={problem} />}
            {!problem && (model ? text.saved(formatModels(model, t)) : text.nothing)}
          </p>
        </Note>
      )}
    </>
  )
}

function OptimizeDialog({ model, product, by, onClose }: Props & { onClose(): void }) {
  const { t } = useApp()
  const text = useTexts(optimizeTexts)
  const path = { name: model.name }
  const latest = useResource(apiURL('/v1/models/{name}/optimization', { path }), 1000)
  const { busy, error, run } = useRequest()
  const running = latest.value?.running
  const isOfThisVersion = latest.value?.base?.version === model.version
  const outcome = isOfThisVersion && !running && !busy ? latest.value : undefined
  const start = async () => {
    const body = { version: model.version, by, background: true }
    await longCall('POST /v1/models/{name}/optimize', { path, body })
    latest.reload()
  }
  const stop = async () => {
    await call('POST /v1/models/{name}/optimization/cancel', { path, body: {} })
  }
  return (
    <Dialog title={text.title(formatModels(model, t))} className="form-dialog" onClose={onClose}>
      {!outcome && <p>{text.about}</p>}
      {!outcome && !running && <p>{text.needs}</p>}
      {running && (
        <>
          <progress aria-label={text.running} value={latest.value?.progress} />
          <p role="status">{text.running}</p>
        </>
      )}
      {outcome && <Outcome outcome={outcome} />}
      <ErrorText error={error || latest.error} />
      <div className="button-row end">
        <Button onClick={onClose}>{t.close}</Button>
        {running ? (
          <Button onClick={() => run(stop)}>{text.stop}</Button>
        ) : (
          <button
            className={outcome?.draft ? 'button-secondary' : 'button-primary'}
            disabled={busy}
            onClick={() => run(start)}
          >
            {outcome ? text.again : text.start}
          </button>
        )}
        {outcome?.draft && (
          <a
            className="button-primary"
            href={linkTo(product, 'revisions', { draft: outcome.draft })}
          >
            {text.openDraft}
          </a>
        )}
      </div>
    </Dialog>
  )
}

/** Shows nothing for a taught model, which has its fastest graph already. */
export function OptimizeButton(props: Props) {
  const text = useTexts(optimizeTexts)
  const [open, setOpen] = useState(false)
  const { value } = useResource(
    apiURL('/v1/models/{name}/versions/{version}', { path: props.model }),
    600_000,
  )
  if (!value || /^training:/m.test(value.manifest)) return null
  return (
    <>
      <Button label={props.model.name} onClick={() => setOpen(true)}>
        {text.open}
      </Button>
      {open && <OptimizeDialog {...props} onClose={() => setOpen(false)} />}
    </>
  )
}
