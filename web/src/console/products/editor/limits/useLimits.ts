// Fits the checks to the labelled images in four steps: let the images choose the settings, measure the good images,
// ask the node's rule for limits, and try the result.
import { useMemo, useState } from 'react'
import { RefusedError } from '../../../../api/http.ts'
import { longCall } from '../../../../api/routes.ts'
import type { TestItem, TryImageResponse } from '../../../../wire.gen.ts'
import { filters, labelOf } from '../../../collection/images.ts'
import { countMistakes } from '../../../collection/mistakes.ts'
import { countedAs } from '../../../collection/useStripMistakes.ts'
import { isRecorded, toEdited, toForm, tryImage, type StripImage } from '../../try/api.ts'
import { verdictsOf } from '../../try/Filmstrip.tsx'
import { useAnswer } from '../../try/useAnswer.ts'
import { useEditing } from '../context.ts'
import { addToolOrigin, originOf } from '../origin.ts'
import { factsOf } from '../recipe.ts'
import { applyLimits, applySettings } from './apply.ts'
import { checksThatFindNothing } from './findsNothing.ts'
import { noteFitted } from './fitted.ts'

/** Mirrors autolimit.MinParts. */
export const minImages = 5

interface Labelled {
  image: StripImage
  item: TestItem
}

type Responses = (TryImageResponse | undefined)[]

export function useLimits() {
  const { edit, recipe, template, collection, strip } = useEditing()
  // The line may add images meanwhile, but the node's answers refer to the images by their positions.
  const [all] = useState(() => [...collection.items].map(([image, item]) => ({ image, item })))
  const good = all.filter(({ item }) => filters.good(item))
  const bad = all.filter(({ item }) => filters.bad(item))
  const [included, setIncluded] = useState<StripImage[]>([])
  // The checks for which the person has declined another edge.
  const [keepEdges, setKeepEdges] = useState<string[]>([])
  const [progress, setProgress] = useState(0)

  const factsOfItem = ({ reference, view }: TestItem) =>
    factsOf(recipe, reference || view || (template.keys.length > 0 ? template.key : ''))

  const choose = async (signal: AbortSignal) => {
    const labelled = [...good, ...bad]
    const images = labelled.map(({ image, item }) => ({
      ...('result' in image ? { result: image.result } : { item: image.stored?.item }),
      ...factsOfItem(item),
      bad: filters.bad(item),
      cleared: filters.falseCall(item),
    }))
    const files = labelled.flatMap(({ image }) => ('file' in image && !image.stored ? image : []))
    const testSet = labelled.find(({ image }) => image.stored)?.image.stored?.testSet
    const request = { edited: toEdited(edit), images, testSet, optics: template.optics, keepEdges }
    const response = await longCall('POST /v1/recipes/fit', {
      body: toForm(request, edit.templates, files),
      signal,
    })
    return {
      ...response,
      yaml: response.tools.reduce(applySettings, edit.yaml),
      labelled: labelled.map(({ item }, i) => ({ item, shortId: response.shortIds[i] })),
    }
  }
  const chosen = useAnswer(
    useMemo(() => (good.length < minImages ? undefined : choose), [edit.yaml, keepEdges]),
  )

  /** An image that the node refuses, for example because it was just removed, gets no response. */
  const tryAll = async (
    yaml: string,
    images: Labelled[],
    signal: AbortSignal,
    readings = false,
  ) => {
    const responses: Responses = []
    for (const { image, item } of images) {
      setProgress(responses.length / images.length)
      const wanted = { ...factsOfItem(item), optics: template.optics, readings }
      const response = await tryImage({ ...edit, yaml }, image, signal, wanted).catch((error) => {
        if (!(error instanceof RefusedError)) throw error
        return undefined
      })
      signal.throwIfAborted()
      responses.push(response)
    }
    return responses
  }

  const ask = async (responses: Responses, signal: AbortSignal) => {
    const images = good.map(({ image, item }, i) => ({
      readings: responses[i]?.readings ?? [],
      cleared: filters.falseCall(item),
      included: included.includes(image),
    }))
    const fit = chosen.value!
    const response = await longCall('POST /v1/recipes/limits', {
      body: toForm({ edited: toEdited({ ...edit, yaml: fit.yaml }), images }, edit.templates),
      signal,
    })
    // A file is measured as if the template's camera had taken it, but its origin stays a file.
    const origins = good.map(({ image }, i) =>
      originOf((isRecorded(image) && responses[i]?.optics) || undefined),
    )
    const ofChoosing = fit.images.flatMap((i) => origins[i] ?? [])
    const withOrigins = fit.tools.reduce(
      (text, { tool }) =>
        ofChoosing.reduce((noted, origin) => addToolOrigin(noted, ['tools', tool], origin), text),
      fit.yaml,
    )
    const limited = response.tools.reduce((text, it) => applyLimits(text, it, origins), withOrigins)
    // An image stays an independent test if it has only set the wide limits of the light.
    const used = [...fit.images, ...response.tools.flatMap((it) => (it.tool ? it.images : []))]
    const yaml = noteFitted(
      limited,
      used.map((i) => fit.labelled[i]),
    )
    return { ...response, yaml, choices: fit.tools, usedImages: new Set(used).size }
  }
  /** The template's grey levels may keep a check from measuring a good image, so that image gets a second try. */
  const measure = async (signal: AbortSignal) => {
    const first = await tryAll(chosen.value!.yaml, good, signal, true)
    const counts = first.map((it) => it?.readings.length ?? 0)
    const incomplete = good.filter((_, i) => counts[i] < Math.max(...counts))
    if (incomplete.length === 0) return first
    const second = await tryAll((await ask(first, signal)).yaml, incomplete, signal, true)
    return good.map((it, i) => second[incomplete.indexOf(it)] ?? first[i])
  }
  const measured = useAnswer(useMemo(() => chosen.value && measure, [chosen.value]))
  const propose = (signal: AbortSignal) => ask(measured.value!, signal)
  const proposed = useAnswer(useMemo(() => measured.value && propose, [measured.value, included]))

  /** The filmstrip has judged most images with the present settings already. */
  const countPresent = async (images: Labelled[], signal: AbortSignal) => {
    const known = new Map(strip.judged.map((it) => [it.image, it]))
    const rest = images.filter(({ image }) => !known.has(image))
    const responses = await tryAll(edit.yaml, rest, signal)
    return images.flatMap((it) => {
      const response = responses[rest.indexOf(it)]
      const tried = known.get(it.image) ?? (response && verdictsOf(response))
      return tried ? { label: labelOf(it.item), ...countedAs(tried, it.item) } : []
    })
  }
  const test = async (signal: AbortSignal) => {
    const { yaml } = proposed.value!
    const { problems, stoppedCameras } = await longCall('POST /v1/recipes/check', {
      body: toForm({ edited: toEdited({ ...edit, yaml }), checkCameras: true }, edit.templates),
      signal,
    })
    if (problems.length > 0) throw new Error(`${problems[0].problem}: ${problems[0].remedy}`)
    const labelled = [...bad, ...good]
    const responses = await tryAll(yaml, labelled, signal)
    const judged = labelled.map((it, i) => ({
      ...it,
      label: labelOf(it.item),
      ...countedAs(responses[i] && verdictsOf(responses[i]), it.item),
      emptyChecks: responses[i] ? checksThatFindNothing(responses[i].judgement) : [],
    }))
    return {
      stoppedCameras,
      before: countMistakes(await countPresent(labelled, signal)),
      after: countMistakes(judged.filter(({ verdict }) => verdict)),
      escapes: judged.slice(0, bad.length).filter(({ verdict }) => verdict === 'PASS'),
      stopped: judged.slice(bad.length).filter(({ verdict }) => verdict && verdict !== 'PASS'),
      notTried: judged.filter(({ verdict }) => !verdict),
    }
  }
  const tested = useAnswer(useMemo(() => proposed.value && test, [proposed.value?.yaml]))

  const steps = [chosen, measured, proposed, tested]
  const pending = steps.some((it) => it.pending)
  return {
    ...{ good, bad, included, setIncluded, progress, pending },
    keepEdge: (check: string) => setKeepEdges([...keepEdges, check]),
    isChoosing: chosen.pending,
    failed: steps.find(({ error }) => error),
    proposal: proposed.value,
    outcome: pending ? undefined : tested.value,
  }
}

export type Limits = ReturnType<typeof useLimits>
