import { useEffect, useState } from 'react'
import { apiURL, call, longCall } from '../../../api/routes.ts'
import { useRequest } from '../../../ui/hooks.ts'
import type { TeachCollectionRequest, TeachCollectionResponse } from '../../../wire.gen.ts'
import { newJobID } from '../../teach/useTeaching.ts'
import { useResource } from '../../ui/useResource.ts'
import { toEdited, toForm } from '../try/api.ts'
import { useEditing } from './context.ts'
import type { Edit } from './edits.ts'
import { withTaughtImageLimits } from './imageLimits.ts'
import { withMeasuredSizes } from './objects/rules.ts'
import { cropsOf, millisecondsOf, modelOf, textAt } from './recipe.ts'
import { withRuleChanges } from './ruleChanges.ts'
import { withVersion } from './TeachDialog.tsx'
import { setValue } from './yamlEdit.ts'

/** The unfinished job of each model. The node goes on when the dialog closes, and Teach then finds that job again. */
const jobs = new Map<string, string>()

interface Outcome {
  taught: TeachCollectionResponse
  /** The new budget in milliseconds, or 0 if the budget was long enough. */
  budget: number
  state: string
}

interface Examples {
  /** Changes whenever the model would learn something else. */
  state: string
  /** Adapts the recipe to the examples before the model learns them. */
  prepare?(yaml: string): string
  /** Takes over what teaching has written into the recipe. */
  adopt(yaml: string, taught: TeachCollectionResponse): string
}

/** Takes over the checks that the node has taught again because they depend on a finder's boxes. */
function withDependents(edit: Edit, { dependents, yaml: written }: TeachCollectionResponse): Edit {
  const crops = cropsOf({ ...edit, yaml: written })
  return dependents.reduce((now, { result }) => {
    const yaml = withRuleChanges(withMeasuredSizes(now.yaml, written), result!.changes)
    return { ...now, ...withVersion(now, result!.model!, crops[result!.model!.name]), yaml }
  }, edit)
}

/** Teaches a tool's model from labelled images of the collection, and lets the edit judge with the new version. */
export function useToolTeaching(
  tool: string,
  { state, prepare = (yaml) => yaml, adopt }: Examples,
) {
  const { name, edit, recipe, collection, change } = useEditing()
  const request = useRequest()
  const stopping = useRequest()
  const [outcome, setOutcome] = useState<Outcome>()
  const model = modelOf(recipe, tool)
  const path = { name: model }
  const progressURL = request.busy ? apiURL('/v1/products/{name}/progress', { path }) : undefined
  const { done = 0, total = 0 } = useResource(progressURL, 1000).value ?? {}
  useEffect(() => request.cancel, [])

  const teach = () =>
    request.run(async (work) => {
      const { by } = collection.user
      jobs.set(model, jobs.get(model) ?? newJobID())
      const body = {
        edited: toEdited({ ...edit, yaml: prepare(edit.yaml) }),
        tool,
        noDraft: true,
        job: jobs.get(model),
        by,
      } satisfies TeachCollectionRequest
      const taught = await longCall('POST /v1/collections/{recipe}/teach', {
        path: { recipe: name },
        body: toForm(body, edit.templates),
        ...work,
      })
      jobs.delete(model)
      const report = taught.report!
      const isTooShort = millisecondsOf(textAt(recipe, ['budget'])) < 2000 / report.partsPerSecond
      const budget = isTooShort ? Math.round(millisecondsOf(report.budget)) : 0
      change((now) => {
        const limited = withTaughtImageLimits(prepare(now.yaml), taught.yaml)
        const next = withDependents({ ...now, yaml: adopt(limited, taught) }, taught)
        const { yaml } = next
        return {
          ...withVersion(next, taught.model!, cropsOf(edit)[model]),
          yaml: budget ? setValue(yaml, ['budget'], `${budget}ms`) : yaml,
        }
      })
      setOutcome({ taught, budget, state })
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
    /** No example has changed since teaching. */
    isCurrent: outcome?.state === state,
  }
}
