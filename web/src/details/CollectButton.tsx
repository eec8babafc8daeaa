import { ImagePlus } from 'lucide-react'
import { useState } from 'react'
import { hasFullImage } from '../api/images.ts'
import { longCall } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import type { ReviewItem } from '../state/item.ts'
import { useRequest } from '../ui/hooks.ts'

/** Adds an image on which a taught detector was wrong to the product's collection, where its boxes can be corrected. */
export function CollectButton({ item }: { item: ReviewItem }) {
  const { t, store, isEngineer, operator } = useApp()
  const request = useRequest()
  const [isAdded, setAdded] = useState(false)
  const recipe = store.recipeOf(item)
  if (!recipe?.hasDetector || !isEngineer || !hasFullImage(item.result)) return null
  if (isAdded) return <p role="status">{t.collected}</p>
  const collect = () =>
    request.run(async () => {
      await longCall('POST /v1/collections/{recipe}/collect', {
        path: { recipe: recipe.ref!.name },
        body: { results: [item.result.id], by: operator },
      })
      setAdded(true)
    })
  return (
    <div>
      <button className="tool-button" disabled={request.busy} onClick={collect}>
        <ImagePlus size={15} />
        <span>{t.collect}</span>
      </button>
      {request.error && <p className="error">{request.error}</p>}
    </div>
  )
}
