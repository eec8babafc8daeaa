import { useEffect, useRef, useState } from 'react'
import { longCall } from '../../../api/routes.ts'
import { useApp } from '../../../app/context.ts'
import { Dialog } from '../../../ui/Dialog.tsx'
import { useRequest } from '../../../ui/hooks.ts'
import type { ModelRef, TeachToolRequest, TeachToolResponse } from '../../../wire.gen.ts'
import { ErrorText, Note } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { toEdited, toForm, type TestImage } from '../try/api.ts'
import { ImageChooser } from '../try/ImageChooser.tsx'
import { useEditing } from './context.ts'
import type { Edit } from './edits.ts'
import { texts } from './i18n/index.ts'
import { cropsOf, factsOf, modelOf } from './recipe.ts'

const minImages = 3
const enoughImages = 20

/** Lets an edit judge with a version, which was taught from these crops. */
export const withVersion = (edit: Edit, { name, version }: ModelRef, crops?: string) => ({
  models: [...edit.models.filter((label) => !label.startsWith(`${name}@`)), `${name}@${version}`],
  taught: { ...edit.taught, [name]: crops },
})

interface Props {
  tool: string
  shownKey: string
  onClose(): void
}

/** Teaches a tool's model from images of good parts. The line gets it only with the draft. */
export function TeachDialog({ tool, shownKey, onClose }: Props) {
  const { t, operator } = useApp()
  const text = useTexts(texts)
  const { name, edit, recipe, missing, change } = useEditing()
  const [images, setImages] = useState<TestImage[]>([])
  const [taught, setTaught] = useState<TeachToolResponse>()
  const { busy, error, run } = useRequest()
  const model = modelOf(recipe, tool)
  const abort = useRef<AbortController>(null)
  useEffect(() => () => abort.current?.abort(), [])

  const teach = async () => {
    abort.current = new AbortController()
    const request = {
      ...factsOf(recipe, shownKey),
      edited: toEdited(edit),
      tool,
      results: images.flatMap((image) => ('result' in image ? image.result : [])),
      by: operator,
    } satisfies TeachToolRequest
    const { signal } = abort.current
    const response = await longCall('POST /v1/recipes/teach', {
      body: toForm(request, edit.templates, images),
      signal,
    })
    change((now) => withVersion(now, response.model, cropsOf(edit)[model]))
    setTaught(response)
  }
  const add = (more: TestImage[]) => {
    const isNew = (image: TestImage) =>
      'file' in image || !images.some((had) => 'result' in had && had.result === image.result)
    setImages([...images, ...more.filter(isNew)])
  }
  /** The node names the crop of a result by its id. */
  const cropName = (crop: string) =>
    images.reduce(
      (shown, im) => ('result' in im ? shown.replace(im.result, im.name ?? '') : shown),
      crop,
    )
  const leftOut = taught?.crops.filter(({ learned }) => !learned) ?? []
  return (
    <Dialog
      title={text.teachTitle(tool || model)}
      className="form-dialog teach-tool"
      persistent
      onClose={onClose}
    >
      {taught ? (
        <>
          <Note tone="good">{text.taught(taught.crops.length - leftOut.length)}</Note>
          {leftOut.length > 0 && <p>{text.leftOut}</p>}
          <ul>
            {leftOut.map(({ name: crop, detail }) => (
              <li key={crop}>
                <b>{cropName(crop)}</b> <span className="muted">{detail || text.outlier}</span>
              </li>
            ))}
          </ul>
        </>
      ) : (
        <>
          <p>{text.teachIntro}</p>
          {!missing.includes(model) && <Note tone="warning">{text.teachAnew}</Note>}
          <ImageChooser
            multiple
            label={text.goodImages}
            prompt={text.dropGood}
            recipe={name}
            onChosen={add}
          />
          <p role="status">{busy ? text.teaching : text.chosen(images.length)}</p>
          {images.length > 0 && images.length < enoughImages && (
            <p className="muted">{text.fewImages}</p>
          )}
          <ErrorText error={error} />
        </>
      )}
      <div className="button-row end">
        {!taught && images.length > 0 && (
          <button className="button-secondary" disabled={busy} onClick={() => setImages([])}>
            {text.clear}
          </button>
        )}
        <button className={taught ? 'button-primary' : 'button-secondary'} onClick={onClose}>
          {taught ? text.done : t.cancel}
        </button>
        {!taught && (
          <button
            className="button-primary"
            disabled={busy || images.length < minImages}
            onClick={() => run(teach)}
          >
            {text.teach}
          </button>
        )}
      </div>
    </Dialog>
  )
}
