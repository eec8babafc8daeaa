import { useEffect, useState } from 'react'
import { apiURL, call, longCall } from '../../../../../api/routes.ts'
import { useRequest } from '../../../../../ui/hooks.ts'
import type { ClassExample, TeachToolRequest, TeachToolResponse } from '../../../../../wire.gen.ts'
import { numbersOf } from '../../../../collection/additions.ts'
import { newJobID } from '../../../../teach/useTeaching.ts'
import { useResource } from '../../../../ui/useResource.ts'
import { toEdited, toForm, type TestImage } from '../../../try/api.ts'
import { useEditing } from '../../context.ts'
import { cropsOf, factsOf, millisecondsOf, modelOf, textAt } from '../../recipe.ts'
import { withVersion } from '../../TeachDialog.tsx'
import { setValue } from '../../yamlEdit.ts'
import type { Example, Examples } from './useExamples.ts'

/** The unfinished job of each model. The node goes on when the dialog closes, and Teach then finds that job again. */
const jobs = new Map<string, string>()

interface Outcome {
  taught: TeachToolResponse
  /** The images that went with the request. */
  local: TestImage[]
  /** The new budget in milliseconds, or 0 if the budget was long enough. */
  budget: number
  state: string
}

/** Teaches a classifier, and lets the edit judge with the new version. */
export function useClassTeaching(tool: string, examples: Examples) {
  const { edit, recipe, template, collection, change } = useEditing()
  const request = useRequest()
  const stopping = useRequest()
  const [outcome, setOutcome] = useState<Outcome>()
  const model = modelOf(recipe, tool)
  const path = { name: model }
  const progressURL = request.busy ? apiURL('/v1/products/{name}/progress', { path }) : undefined
  const { done = 0, total = 0 } = useResource(progressURL, 1000).value ?? {}
  const state = JSON.stringify([examples.changes, examples.classes.map((it) => it.number)])
  useEffect(() => request.cancel, [])

  const teach = () =>
    request.run(async (work) => {
      const { local } = examples
      jobs.set(model, jobs.get(model) ?? newJobID())
      const body = {
        ...factsOf(recipe, template.key),
        edited: toEdited(edit),
        tool,
        fromCollection: true,
        results: local.flatMap((it) => ('result' in it ? it.result : [])),
        classes: local.map((it) => ({ regions: numbersOf(examples.labelsOf(it)) })),
        job: jobs.get(model),
        by: collection.user.by,
      } satisfies TeachToolRequest
      const taught = await longCall('POST /v1/recipes/teach', {
        body: toForm(body, edit.templates, local),
        ...work,
      })
      jobs.delete(model)
      const report = taught.report!
      const isTooShort = millisecondsOf(textAt(recipe, ['budget'])) < 2000 / report.partsPerSecond
      const budget = isTooShort ? Math.round(millisecondsOf(report.budget)) : 0
      change((now) => ({
        ...withVersion(now, taught.model!, cropsOf(edit)[model]),
        yaml: budget ? setValue(now.yaml, ['budget'], `${budget}ms`) : now.yaml,
      }))
      setOutcome({ taught, local, budget, state })
    })
  const stop = () =>
    stopping.run(async () => {
      request.cancel()
      await call('POST /v1/products/{name}/cancel', { path, body: { job: jobs.get(model) } })
    })
  return {
    ...{ request, outcome, teach, stop },
    error: request.error || stopping.error,
    share: done < total ? done / total : undefined,
    /** No class and no example has changed since teaching. */
    isCurrent: outcome?.state === state,
    matches: ({ image, item, region }: Example, taught: ClassExample) =>
      taught.region === region.name &&
      (taught.item ? taught.item === item.id : outcome!.local[taught.image] === image),
  }
}
