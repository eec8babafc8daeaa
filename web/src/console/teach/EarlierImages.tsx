import { useState } from 'react'
import { usePolled, useRequest } from '../../ui/hooks.ts'
import { ErrorText, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { readItems, removeItems } from './teachingImages.ts'
import type { Teaching } from './useTeaching.ts'

/** Milliseconds. */
const pollInterval = 60_000

/** Offers to remove the images that the node already has under a new product's name, such as those of an abandoned attempt. */
export function EarlierImages({ teaching }: { teaching: Teaching }) {
  const text = useTexts(texts)
  const request = useRequest()
  const [removals, setRemovals] = useState(0)
  const { target, items, isRestored, running } = teaching
  const load = async () => [...(await readItems(target.name)).keys()]
  const { value = [] } = usePolled(load, pollInterval, `${removals} ${running}`)
  const earlier = value.filter((id) => !items.includes(id))
  if (!isRestored || teaching.request.busy || earlier.length === 0) return null
  const remove = () =>
    request.run(async () => {
      await removeItems(target, earlier)
      setRemovals(removals + 1)
    })
  return (
    <Note tone="warning">
      <div className="button-row">
        <p className="grow">{text.earlierImages(earlier.length)}</p>
        <button className="button-secondary" disabled={request.busy} onClick={remove}>
          {text.removeEarlier}
        </button>
      </div>
      <ErrorText error={request.error} />
    </Note>
  )
}
