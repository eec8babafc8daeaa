import { Check } from 'lucide-react'
import { useEffect, useRef } from 'react'
import { StripActions } from '../../../../collection/StripActions.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import type { StripImage } from '../../../try/api.ts'
import { nameOf } from '../../../try/Filmstrip.tsx'
import { useEditing } from '../../context.ts'
import { texts } from './i18n/index.ts'
import type { Labels } from './useLabels.ts'

interface Props {
  labels: Labels
  current?: StripImage
  onShow(image: StripImage): void
}

/** The images that can be marked, each with its state. The one that is shown stays in sight, and can be removed. */
export function ImageList({ labels, current, onShow }: Props) {
  const text = useTexts(texts)
  const { collection } = useEditing()
  const { images } = labels
  const list = useRef<HTMLUListElement>(null)
  const position = images.indexOf(current!)
  useEffect(() => {
    // The dialog opens after the first run of this effect.
    const frame = requestAnimationFrame(() =>
      list.current?.children[position]?.scrollIntoView({ block: 'nearest' }),
    )
    return () => cancelAnimationFrame(frame)
  }, [position])
  return (
    <>
      <ul ref={list} className="label-images" aria-label={text.images}>
        {images.map((it, i) => (
          <li key={i}>
            <button aria-current={it === current} title={nameOf(it)} onClick={() => onShow(it)}>
              <span className="grow">{nameOf(it)}</span>
              {labels.isConfirmed(it) ? (
                <span className="confirmed">
                  <Check size={15} aria-hidden /> {text.boxes(labels.boxesOf(it)!.length)}
                </span>
              ) : (
                <span className="muted">{text.notConfirmed}</span>
              )}
            </button>
          </li>
        ))}
      </ul>
      {current && (
        <div className="button-row label-current">
          <StripActions
            collection={collection}
            images={[current]}
            only={['remove']}
            describe={() => text.position(position + 1, images.length)}
          />
        </div>
      )}
    </>
  )
}
