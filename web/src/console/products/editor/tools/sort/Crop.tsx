// Cuts a region out of an image in the browser. Only a located part needs the node, which finds its pose.
import { useEffect, useMemo, useRef, useState } from 'react'
import { messageOf } from '../../../../../api/errors.ts'
import { fetchBlob } from '../../../../../api/http.ts'
import { identity } from '../../../../../viewer/pose.ts'
import type { Box } from '../../../../../wire.gen.ts'
import { useTexts } from '../../../../ui/useTexts.ts'
import { tryImage, type StripImage } from '../../../try/api.ts'
import { decodeImage } from '../../../try/formats.ts'
import { poseOf } from '../../../try/Sketch.tsx'
import { maxViewWidth, sourceOf } from '../../../try/TryResult.tsx'
import { useEditing, type Editing } from '../../context.ts'
import { factsOf, textAt } from '../../recipe.ts'
import { valueAt } from '../../yamlEdit.ts'
import type { SortedRegion } from './classes.ts'
import { texts } from './i18n/index.ts'

/** The longer side of a crop, in device pixels. */
const cropSide = 200
/** What is shown around an object, as a share of its longer side. */
const objectMargin = 0.08

interface Example {
  image: StripImage
  region: Pick<SortedRegion, 'crop' | 'object'>
}

function withMargin({ x1, y1, x2, y2 }: Box): Box {
  const margin = objectMargin * Math.max(x2 - x1, y2 - y1)
  return { x1: x1 - margin, y1: y1 - margin, x2: x2 + margin, y2: y2 + margin }
}

/** Locates the part with a recipe that has no model, because the classifier may not be taught yet. */
async function locate({ recipe, edit, template }: Editing, { image, region }: Example) {
  const { x1, y1, x2, y2 } = region.crop!
  const size = valueAt(recipe, ['image', 'size'])
  const yaml = JSON.stringify({
    name: 'proposal',
    budget: '1m',
    reference: recipe.reference,
    views: recipe.views,
    image: size && { size },
    regions: [{ name: 'new', tool: 'new', box: [x1, y1, x2, y2] }],
    tools: { new: { brightness: { min: 1, max: 254 } } },
  })
  const subject = { yaml, templates: edit.templates, models: [] }
  const { judgement } = await tryImage(subject, image, undefined, factsOf(recipe, template.key))
  const stats = judgement.imageStats
  if (!stats?.pose && !stats?.aligned) throw new Error(judgement.detail)
  return { pose: poseOf(judgement), width: stats.width }
}

async function loadImage(editing: Editing, example: Example) {
  const source = sourceOf(example.image)
  const bitmap = await decodeImage(typeof source === 'string' ? await fetchBlob(source) : source)
  const isFixed = ['', 'none'].includes(textAt(editing.recipe, ['reference', 'align']))
  const { crop, object } = example.region
  if (!isFixed && crop && !object) return { bitmap, ...(await locate(editing, example)) }
  const original = bitmap.width === maxViewWidth ? editing.template.bitmap : undefined
  return { bitmap, pose: identity, width: (original ?? bitmap).width }
}

/** Draws crops one after another, and keeps only the latest image, because a decoded image can take 100 MB. */
function newCutter(editing: Editing) {
  let queue: Promise<unknown> = Promise.resolve()
  let latest: { image: StripImage; loaded: ReturnType<typeof loadImage> } | undefined
  const draw = async (canvas: HTMLCanvasElement, example: Example) => {
    if (!canvas.isConnected) return
    const { image, region } = example
    if (latest?.image !== image) latest = { image, loaded: loadImage(editing, example) }
    const { bitmap, pose, width } = await latest.loaded
    const height = (bitmap.height * width) / bitmap.width
    const crop = region.object ? withMargin(region.object.box) : region.crop
    const { x1, y1, x2, y2 } = crop ?? { x1: 0, y1: 0, x2: width, y2: height }
    const scale = cropSide / Math.max(x2 - x1, y2 - y1)
    canvas.width = Math.ceil(scale * (x2 - x1))
    canvas.height = Math.ceil(scale * (y2 - y1))
    const context = canvas.getContext('2d')!
    context.scale(scale, scale)
    context.translate(-x1, -y1)
    context.rotate((-pose.angle * Math.PI) / 180)
    context.drawImage(bitmap, -pose.x, -pose.y, width, height)
    if (!region.object?.outline) return
    // A neighbour may lie within the same box, so the outline says which object is meant.
    for (const { x, y } of region.object.outline) context.lineTo(x, y)
    context.closePath()
    context.strokeStyle = '#35c3ff'
    context.lineWidth = 2 / scale
    context.stroke()
  }
  return (canvas: HTMLCanvasElement, example: Example) => {
    const drawn = queue.then(() => draw(canvas, example))
    queue = drawn.catch(() => {})
    return drawn
  }
}

/** The regions and the locator cannot change while the dialog is open, so one cutter serves it. */
export function useCutter() {
  const editing = useEditing()
  return useMemo(() => newCutter(editing), [])
}

export function Crop({ example, cut }: { example: Example; cut: ReturnType<typeof useCutter> }) {
  const text = useTexts(texts)
  const ref = useRef<HTMLCanvasElement>(null)
  const [error, setError] = useState<Error>()
  useEffect(() => {
    const canvas = ref.current!
    const observer = new IntersectionObserver((entries) => {
      if (!entries.some((it) => it.isIntersecting)) return
      observer.disconnect()
      cut(canvas, example).catch(setError)
    })
    observer.observe(canvas)
    return () => observer.disconnect()
  }, [])
  if (error) return <i title={messageOf(error)}>{text.noCrop}</i>
  return <canvas ref={ref} width={1} height={1} />
}
