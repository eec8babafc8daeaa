import { useState } from 'react'
import { apiURL, call, longCall } from '../../api/routes.ts'
import { ProblemText } from '../../problems/ProblemText.tsx'
import { useRequest } from '../../ui/hooks.ts'
import type { CollectionSummary, Recipe, TeachCollectionResponse } from '../../wire.gen.ts'
import { DetectorResult } from '../products/editor/tools/detector/DetectorResult.tsx'
import { ClassResult, otherNotes } from '../products/editor/tools/sort/ClassResult.tsx'
import { Reason } from '../products/try/TryResult.tsx'
import { texts as teachTexts } from '../teach/i18n/index.ts'
import { IgnoreColour } from '../teach/IgnoreColour.tsx'
import { newJobID } from '../teach/useTeaching.ts'
import { ErrorText, Note } from '../ui/layout.tsx'
import { Steps } from '../ui/Steps.tsx'
import { useResource } from '../ui/useResource.ts'
import { Button } from '../versions/parts.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { Comparison, NamedImages } from './Comparison.tsx'
import { useShownSet } from './context.ts'
import { filters, isForTeaching } from './images.ts'

interface Props {
  recipe: Recipe
  summary: CollectionSummary
  onTaught(draft: string): void
}

interface Options {
  wholeCrop?: boolean
  decisions?: boolean
  /** Repeats the last request, and saves its draft. The model is trained again only if its images have changed. */
  acceptOutliers?: boolean
}

/** Teaches from the collection. The result is a draft, which the tab then shows beside the active version. */
export function TeachAgain({ recipe, summary, onTaught }: Props) {
  const text = useTexts(texts).teach
  const teachText = useTexts(teachTexts)
  const { name, draft, entries, user, open } = useShownSet()
  const request = useRequest()
  const stopping = useRequest()
  const [job, setJob] = useState({ id: '', model: '', tool: '', options: {} as Options })
  const [taught, setTaught] = useState<TeachCollectionResponse>()
  const [accepted, setAccepted] = useState<string[]>([])
  const [switched, setSwitched] = useState<Record<string, boolean>>({})
  const ignoresColour = (tool: string) => switched[tool] ?? summary.colours[tool] === 'ignored'
  const path = { name: job.model }
  const { done = 0, total = 0 } =
    useResource(request.busy ? apiURL('/v1/products/{name}/progress', { path }) : undefined, 1000)
      .value ?? {}
  const { taughtTools: tools, relabelled, refusedGood } = summary
  const decisions = summary.goodDecisions + summary.badDecisions
  // The tab does not move on to the draft until a person has accepted every outlier that the model has learned.
  const outliers = taught?.outliers.filter((id) => !accepted.includes(id)) ?? []
  const shown = taught && (taught.draft === draft || outliers.length > 0) ? taught : undefined
  const { rejectNotes = [], report, comparison } = shown ?? {}
  const notes = otherNotes(shown?.notes ?? [])
  // The summary compares the draft with the active version, so it does not know what an earlier draft had set.
  const problems = summary.notes.length > 0 ? summary.notes : rejectNotes
  const unmarked = entries.filter(
    ({ item }) =>
      filters.bad(item) &&
      isForTeaching(item) &&
      item.boxes.length === 0 &&
      !item.classes.some((it) => it.fails),
  )

  const teach = (tool: string, options: Options = {}) =>
    request.run(async ({ signal }) => {
      const id = options.acceptOutliers ? job.id : newJobID()
      setJob({ id, tool, options, model: (recipe.tools[tool] ?? recipe).modelSelector || name })
      const body = { draft, tool, ...options, ignoreColour: switched[tool], job: id, by: user.by }
      const response = await longCall('POST /v1/collections/{recipe}/teach', {
        path: { recipe: name },
        body,
        signal,
      })
      // Operators go on deciding, so the repeated request may have learned outliers that nobody has seen yet.
      const seen = options.acceptOutliers ? outliers : []
      setTaught(response)
      setAccepted(seen)
      if (response.draft && response.outliers.every((it) => seen.includes(it))) {
        onTaught(response.draft)
      }
    })
  const acceptOutliers = () => {
    if (!taught?.draft) return void teach(job.tool, { ...job.options, acceptOutliers: true })
    setAccepted(taught.outliers)
    onTaught(taught.draft)
  }
  const stop = () =>
    stopping.run(async () => {
      request.cancel()
      await call('POST /v1/products/{name}/cancel', { path, body: { job: job.id } })
    })
  return (
    <>
      {unmarked.length > 0 && tools.length > 0 && (
        <Button onClick={() => open(unmarked, 0, true)}>{text.mark(unmarked.length)}</Button>
      )}
      {tools.map((tool) => (
        <Button key={tool} primary disabled={request.busy} onClick={() => teach(tool)}>
          {tools.length > 1 ? text.tool(tool) : text.action}
        </Button>
      ))}
      {decisions > 0 &&
        Object.keys(summary.colours).map((tool) => (
          <Button
            key={tool}
            disabled={request.busy}
            onClick={() => teach(tool, { decisions: true })}
          >
            {text.withDecisions(decisions, tools.length > 1 ? tool : '')}
          </Button>
        ))}
      {Object.keys(summary.colours).map((tool) => (
        <IgnoreColour
          key={tool}
          tool={tools.length > 1 ? tool : undefined}
          checked={ignoresColour(tool)}
          disabled={request.busy}
          onChange={(checked) => setSwitched({ ...switched, [tool]: checked })}
        />
      ))}
      <div className="collection-teaching">
        {request.busy && (
          <Steps
            steps={[text.step]}
            at={0}
            share={done < total - 1 ? done / total : undefined}
            onCancel={stop}
          />
        )}
        <ErrorText error={request.error || stopping.error} />
        {taught?.classes && taught.draft === draft && (
          <ClassResult
            taught={taught}
            onOpen={(examples) =>
              open(
                entries.filter(({ item }) => examples.some((it) => it.item === item.id)),
                0,
              )
            }
          />
        )}
        {taught?.detector && taught.draft === draft && (
          <DetectorResult
            taught={taught}
            onOpen={(ids) =>
              open(
                entries.filter(({ item }) => ids.includes(item.id)),
                0,
              )
            }
          />
        )}
        <NamedImages ids={outliers} label={text.outlierImages}>
          <p>{text.outliers(outliers.length)}</p>
          <Button disabled={request.busy} onClick={acceptOutliers}>
            {text.acceptOutliers}
          </Button>
        </NamedImages>
        {comparison && <Comparison comparison={comparison} />}
        {report?.backgroundPainted && (
          <Note tone="neutral">
            <p>{teachText.backgroundHidden}</p>
            <Button
              disabled={request.busy}
              onClick={() => teach(job.tool, { wholeCrop: true, decisions: job.options.decisions })}
            >
              {teachText.keepWholeCrop}
            </Button>
          </Note>
        )}
        {relabelled > 0 && <Note tone="warning">{text.relabelled(relabelled)}</Note>}
        {refusedGood > 0 && tools.length > 0 && !draft && (
          <Note tone="warning">{text.refusedGood(refusedGood)}</Note>
        )}
        {problems.length + notes.length > 0 && (
          <Note tone="warning">
            {problems.map((problem) => (
              <p key={problem.text}>
                <ProblemText problem={problem} />
              </p>
            ))}
            {notes.map((note) => (
              <p key={note}>
                <Reason>{note}</Reason>
              </p>
            ))}
          </Note>
        )}
      </div>
    </>
  )
}
