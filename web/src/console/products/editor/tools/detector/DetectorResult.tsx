import type { HeldOutImage, TeachCollectionResponse } from '../../../../../wire.gen.ts'
import { Note } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

const mistakesOf = ({ missed, extra, wrongClass }: HeldOutImage) =>
  missed.length + extra.length + wrongClass.length

/** How a newly taught detector did on its held-out images. `onOpen` gets the ids of the images with mistakes. */
export function DetectorResult({
  taught,
  onOpen,
}: {
  taught: TeachCollectionResponse
  onOpen(items: string[]): void
}) {
  const text = useTexts(texts).result
  const { heldOut, confused, tooSmall, tooSlow, objectPx } = taught.detector!
  const sum = (of: (image: HeldOutImage) => number) => heldOut.reduce((n, it) => n + of(it), 0)
  const objects = sum((it) => it.objects)
  const wrong = [...new Set(heldOut.filter(mistakesOf).map(({ item }) => item))]
  const milliseconds = Math.ceil(1000 / taught.report!.partsPerSecond)
  return (
    <section className="detector-result" aria-label={text.title}>
      {heldOut.length === 0 ? (
        <Note tone="warning">{text.untested}</Note>
      ) : (
        <p>
          <b>{text.found(objects - sum((it) => it.missed.length), objects)}</b>{' '}
          {text.mistakes(
            sum((it) => it.extra.length),
            sum((it) => it.wrongClass.length),
          )}{' '}
          <span className="muted">{text.heldOut(new Set(heldOut.map((it) => it.item)).size)}</span>
        </p>
      )}
      {wrong.length > 0 && (
        <button className="button-secondary" onClick={() => onOpen(wrong)}>
          {text.show}
        </button>
      )}
      {taught.dependents.map(({ tool }) => (
        <p key={tool}>{text.dependent(tool)}</p>
      ))}
      {confused.map(({ first, second }) => (
        <Note key={`${first}/${second}`} tone="warning">
          {text.confused(first, second)}
        </Note>
      ))}
      {tooSmall && <Note tone="warning">{text.tooSmall(objectPx)}</Note>}
      {tooSlow && <Note tone="warning">{text.tooSlow(milliseconds)}</Note>}
    </section>
  )
}
