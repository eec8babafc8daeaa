import { useEffect, useState } from 'react'
import { RefusedError } from '../api/http.ts'
import { fetchTaughtImage, taughtImageOf, templateOf, type ImageSource } from '../api/images.ts'
import { useApp } from '../app/context.ts'
import type { ReviewItem } from '../state/item.ts'
import type { TaughtImageResponse } from '../wire.gen.ts'
import { locatedPose, poseOf, type Pose } from './pose.ts'
import { useImageFailure } from './useImage.ts'

/** The image that a part is compared with. A part that merely passed never is: it may be an escape. */
export interface Reference {
  /** reference is the recipe's template, and taught the model's nearest good training image. */
  kind: 'reference' | 'taught'
  /** Undefined while it is loading. */
  source?: ImageSource
  /** Lays it over the part. */
  pose?: Pose
}

/** The nearest taught image, else the recipe's template, else nothing. */
export function useReference(item: ReviewItem | undefined): Reference | undefined {
  const recipe = useApp().store.recipeOf(item)
  const [loaded, setLoaded] = useState<{ itemID: string; taught?: TaughtImageResponse }>()
  const [failed, setFailed] = useImageFailure()
  // A template that a frame names, and that does not locate the part, is what the model compares it with.
  const named = item?.result.frame?.reference || item?.result.frame?.view || ''
  const hasHeatmap = item?.result.judgements.some((j) => j.heatmap) // as every taught model gives
  const mayBeTaught =
    !!item &&
    !!recipe &&
    (!recipe.references.includes(named) || !!locatedPose(item.result) || !!hasHeatmap)

  useEffect(() => {
    if (!item || !mayBeTaught || failed) return
    const abort = new AbortController()
    fetchTaughtImage(item.id, abort.signal).then(
      (taught) => setLoaded({ itemID: item.id, taught }),
      (error: unknown) => {
        if (abort.signal.aborted) return
        setLoaded({ itemID: item.id })
        setFailed(!(error instanceof RefusedError))
      },
    )
    return () => abort.abort()
  }, [item?.id, item?.result.image?.state, mayBeTaught, failed])

  const taught = loaded?.taught?.key ? loaded.taught : undefined
  const isPending = !item || !recipe || (mayBeTaught && loaded?.itemID !== item.id)
  // Until the answer arrives the panes keep their layout, but show no image of another product.
  if (isPending && taught) return { kind: 'taught' }
  if (isPending) return loaded && !recipe?.references.length ? undefined : { kind: 'reference' }

  if (mayBeTaught && taught) {
    const source = taughtImageOf(item.result, taught)
    return { kind: 'taught', source, pose: taught.pose ?? locatedPose(item.result) }
  }
  const source = templateOf(item.result, recipe.references)
  return source && { kind: 'reference', source, pose: poseOf(item.result) }
}
