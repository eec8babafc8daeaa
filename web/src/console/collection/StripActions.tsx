import type { StripImage } from '../products/try/api.ts'
import { useTexts } from '../ui/useTexts.ts'
import { Button } from '../versions/parts.tsx'
import { changeImages } from './additions.ts'
import { SetContext } from './context.ts'
import { texts } from './i18n/index.ts'
import { actions, type ActionName } from './images.ts'
import { ItemActions } from './ItemActions.tsx'
import type { StripImages } from './useStripImages.ts'

interface Props {
  collection: StripImages
  images: StripImage[]
  only: ActionName[]
  /** Says how many images the buttons change. */
  describe?(count: number): string
  onDone?(): void
}

/** The buttons of the tab Images, for images of the filmstrip. An image that is not saved yet changes in the browser. */
export function StripActions({ collection, images, only, describe, onDone }: Props) {
  const text = useTexts(texts)
  const { name, user, reload, arriving } = collection
  if (arriving > 0) return <span>{text.strip.arriving(arriving)}</span>
  const items = images.map(collection.itemOf)
  const stored = items.filter(({ id }) => id)
  const unsaved = images.filter((_, i) => !items[i].id)
  const change = (action: ActionName) => {
    changeImages(name, unsaved, action)
    onDone?.()
  }
  const entries = stored.map((item) => ({ item }))
  return (
    <>
      <span>{(describe ?? text.strip.selected)(images.length)}</span>
      {stored.length > 0 ? (
        <SetContext value={{ name, isCollection: true, entries, user, reload, open() {} }}>
          <ItemActions items={stored} only={only} onDone={change} />
        </SetContext>
      ) : (
        only
          .filter((it) => items.some(actions[it].appliesTo))
          .map((it) => (
            <Button key={it} onClick={() => change(it)}>
              {text.actions[it]}
            </Button>
          ))
      )}
    </>
  )
}
