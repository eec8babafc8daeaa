import { useState, type ReactNode } from 'react'
import type { Recipe } from '../../wire.gen.ts'
import type { TestImage } from '../products/try/api.ts'
import type { Label } from '../products/try/folders.ts'
import { ImageChooser } from '../products/try/ImageChooser.tsx'
import { Field } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { addImages, isDue, useAdditions } from './additions.ts'
import { useShownSet } from './context.ts'
import { texts } from './i18n/index.ts'
import { ImageNotes } from './ImageNotes.tsx'
import './style.css'

interface Props {
  /** The product whose recorded parts are offered. */
  recipe?: string
  /** Further buttons for the images with one label. */
  children?(label: Label): ReactNode
  onChosen(images: TestImage[], label: Label): void
}

/** Takes images together with their label. */
export function AddLabelled({ recipe, children, onChosen }: Props) {
  const text = useTexts(texts)
  return (
    <div className="collection-add">
      {(['good', 'bad'] as const).map((label) => (
        <ImageChooser
          key={label}
          recipe={recipe}
          labelledAs={label}
          name={text.imagesOf[label]}
          prompt={<b>{text.parts[label]}</b>}
          onChosen={(images) => onChosen(images, label)}
        >
          {children?.(label)}
        </ImageChooser>
      ))}
    </div>
  )
}

/** Adds images to the set that the tab Images shows. It asks for their view and template if the product has several. */
export function AddImages({ recipe: { views, references } }: { recipe: Recipe }) {
  const text = useTexts(texts)
  const { name, isCollection } = useShownSet()
  const due = useAdditions(name).all.filter(isDue).length
  const [reserves, setReserves] = useState(false)
  // Where the references are named after the views, the view selects one.
  const options = { view: views, reference: references.filter((it) => !views.includes(it)) }
  const [chosen, setChosen] = useState({})
  const shows = { view: views[0] ?? '', reference: options.reference[0] ?? '', ...chosen }
  const use = reserves ? 'IMAGE_USE_TESTING' : undefined
  return (
    <>
      <div className="button-row">
        {(['view', 'reference'] as const)
          .filter((key) => options[key].length > 1)
          .map((key) => (
            <Field key={key} label={text.shows[key]}>
              <select
                value={shows[key]}
                onChange={({ target }) => setChosen({ ...chosen, [key]: target.value })}
              >
                {options[key].map((it) => (
                  <option key={it}>{it}</option>
                ))}
              </select>
            </Field>
          ))}
        {isCollection && (
          <label className="check">
            <input type="checkbox" checked={reserves} onChange={() => setReserves(!reserves)} />
            {text.reserveNew}
          </label>
        )}
        {due > 0 && <p role="status">{text.strip.arriving(due)}</p>}
      </div>
      <AddLabelled
        recipe={isCollection ? name : undefined}
        onChosen={(images, label) => void addImages(name, images, { ...shows, label, use })}
      />
      {!isCollection && <ImageNotes product={name} sends={isDue} />}
    </>
  )
}
