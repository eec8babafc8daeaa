import { useMemo } from 'react'
import { ProblemText } from '../../../../problems/ProblemText.tsx'
import type { ScreenedImage } from '../../../../wire.gen.ts'
import { texts as teachTexts } from '../../../teach/i18n/index.ts'
import { useTexts } from '../../../ui/useTexts.ts'
import { useEditing } from '../context.ts'
import { Crop, useCutter } from '../tools/sort/Crop.tsx'
import { texts } from './i18n/index.ts'
import './style.css'

interface Props {
  objects: ScreenedImage[]
  /** The ids of the items that ScreenedImage.image counts. */
  items: string[]
  nameOf(image: number): string | undefined
}

/** The objects that teaching has not used, each with its picture, in one group for each reason. */
export function LeftOutObjects({ objects, items, nameOf }: Props) {
  const text = useTexts(texts)
  const { warning } = useTexts(teachTexts)
  const { name } = useEditing()
  const cut = useCutter()
  const images = useMemo(
    () => items.map((item) => ({ stored: { testSet: name, item }, name: '', isRecorded: false })),
    [items],
  )
  return (
    <section className="left-out-objects" aria-label={text.leftOut(objects.length)}>
      <b>{text.leftOut(objects.length)}</b>
      {[...new Set(objects.map(({ guard }) => guard))].map((code) => {
        const group = objects.filter(({ guard }) => guard === code)
        return (
          <div key={code}>
            <p>
              {code ? (
                <ProblemText problem={{ code, text: group[0].detail }} withoutLink />
              ) : (
                warning.outlier
              )}
            </p>
            <ul>
              {group.map(({ image, object: box, name: own }) => (
                <li key={`${items[image]} ${Object.values(box!)}`}>
                  <Crop
                    cut={cut}
                    example={{ image: images[image], region: { object: { box: box! } } }}
                  />
                  <span className="muted">{nameOf(image) ?? own}</span>
                </li>
              ))}
            </ul>
          </div>
        )
      })}
    </section>
  )
}
