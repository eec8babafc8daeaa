// Finds objects with a recipe that has only the finders, which works while the check of the objects is not taught yet.
import { useMemo } from 'react'
import type { TryImageResponse } from '../../../../wire.gen.ts'
import { tryImage, type StripImage } from '../../try/api.ts'
import { useAnswer } from '../../try/useAnswer.ts'
import { useEditing, type Editing } from '../context.ts'
import { boundsOf, factsOf, listAt, modelOf, textAt, type Recipe, type Shape } from '../recipe.ts'
import { valueAt } from '../yamlEdit.ts'
import { maxObjects, toolOf, type FoundObject } from './rules.ts'

/** As in the editor, a changed setting is tried when the typing has paused. Milliseconds. */
const typingPause = 300

/** Mirrors inspection.borderReach. Pixels. */
const borderReach = 2

/** The text of a recipe that has only some finders. */
export function findersAlone(recipe: Recipe, finders: Shape[]): string {
  const size = valueAt(recipe, ['image', 'size'])
  const tools = finders.map((it) => toolOf(recipe, it))
  return JSON.stringify({
    name: 'proposal',
    budget: '1m',
    reference: recipe.reference,
    views: recipe.views,
    report_at: recipe.report_at,
    max_candidates: 2 * maxObjects,
    image: size && { size },
    regions: finders.map(({ path }) => ({ ...(valueAt(recipe, path) as Recipe), view: undefined })),
    tools: Object.fromEntries(tools.map((it) => [it, valueAt(recipe, ['tools', it])])),
  })
}

export function tryFinders(
  { recipe, edit, template }: Editing,
  finders: Shape[],
  image: StripImage,
  signal: AbortSignal,
) {
  const detectors = finders.map((it) => modelOf(recipe, toolOf(recipe, it)))
  const models = edit.models.filter((label) => detectors.includes(label.split('@')[0]))
  const subject = { yaml: findersAlone(recipe, finders), templates: edit.templates, models }
  return tryImage(subject, image, signal, { ...factsOf(recipe, template.key), sketch: true })
}

/** What some finders find in an image. Without a finder or an image, there is no answer. */
export function useFinders(finders: Shape[], image?: StripImage) {
  const editing = useEditing()
  const text = findersAlone(editing.recipe, finders)
  const versions = editing.edit.models.join()
  const ask = async (signal: AbortSignal) => ({
    image,
    response: await tryFinders(editing, finders, image!, signal),
  })
  const { value, pending, error } = useAnswer(
    useMemo(() => (finders.length > 0 && image ? ask : undefined), [text, image, versions]),
    typingPause,
  )
  return { pending, error, response: value?.image === image ? value?.response : undefined }
}

/**
 * The objects in the response of a finder. `whole` lacks those at the border of the finder's region or of the image,
 * which no model sees. With `classes`, only these classes of a detector count.
 */
export function objectsIn(
  { sketches, judgement }: TryImageResponse,
  finder: string,
  classes: unknown[] = [],
) {
  const outlined = (sketches.find(({ name }) => name === finder)?.marks ?? [])
    .filter(({ role }) => role === 'object')
    .map(({ points }) => {
      const [x1, y1, x2, y2] = boundsOf({ corners: points, isBox: false })
      return { box: { x1, y1, x2, y2 }, outline: points }
    })
  const region = judgement.regions.find(({ name }) => name === finder)
  const detected = judgement.defects
    .filter((it) => region?.model?.name && it.region === finder && it.box && !it.count)
    .filter((it) => classes.length === 0 || classes.includes(it.class))
    .map(({ box }) => ({ box: box! }))
  const all: FoundObject[] = outlined.length > 0 ? outlined : detected
  const isWhole = ({ box }: FoundObject) => {
    const { x1, y1, x2, y2 } = region!.box!
    return Math.min(box.x1 - x1, box.y1 - y1, x2 - box.x2, y2 - box.y2) >= borderReach
  }
  return { all, whole: all.filter(isWhole) }
}

/** The whole objects of the template. They are absent until the node has answered. */
export function useTemplateObjects(finder?: Shape, each?: Shape) {
  const { recipe, template } = useEditing()
  const { response, ...answer } = useFinders(finder ? [finder] : [], template.image)
  const classes = each && listAt(recipe, [...each.path, 'each', 'classes'])
  const name = finder ? textAt(recipe, [...finder.path, 'name']) : ''
  return { ...answer, objects: response && objectsIn(response, name, classes).whole }
}
