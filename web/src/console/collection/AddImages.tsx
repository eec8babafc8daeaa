import { useState, type ReactNode } from 'react'
import { longCall } from '../../api/routes.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { useRequest } from '../../ui/hooks.ts'
import type { Recipe, TestSetAddition } from '../../wire.gen.ts'
import type { TestImage } from '../products/try/api.ts'
import { useLabelledFiles } from '../products/try/folders.tsx'
import { ImageChooser } from '../products/try/ImageChooser.tsx'
import { ErrorText, Field, Note } from '../ui/layout.tsx'
import { UploadSteps } from '../ui/Steps.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { useShownSet } from './context.ts'
import { addFiles } from './files.ts'
import { actions } from './images.ts'
import { useReasonPrompt } from './useReasonPrompt.tsx'

const uses = ['testing', 'teaching'] as const
const labels = ['good', 'bad'] as const

/** Asks which view and template some files show, if the product has several. */
export function useViewChoice(recipe?: Recipe) {
  const text = useTexts(texts).files
  const { views = [], references = [] } = recipe ?? {}
  // Where the references are named after the views, the view selects one.
  const options = { view: views, reference: references.filter((it) => !views.includes(it)) }
  const [chosen, setChosen] = useState({})
  const shows = { view: views[0] ?? '', reference: options.reference[0] ?? '', ...chosen }
  const fields = (['view', 'reference'] as const)
    .filter((name) => options[name].length > 1)
    .map((name) => (
      <Field key={name} label={text[name]}>
        <select
          value={shows[name]}
          onChange={({ target }) => setChosen({ ...chosen, [name]: target.value })}
        >
          {options[name].map((it) => (
            <option key={it}>{it}</option>
          ))}
        </select>
      </Field>
    ))
  return { shows, fields }
}

export function Added({ addition, children }: { addition: TestSetAddition; children?: ReactNode }) {
  const text = useTexts(texts)
  const { added, known, noTruth, missing, rejected, otherUse } = addition
  const isComplete = noTruth + missing.length + rejected.length + otherUse.length === 0
  return (
    <Note tone={isComplete ? 'good' : 'warning'}>
      <p role="status">{text.added(added, known)}</p>
      {children}
      {noTruth > 0 && <p>{text.noTruth(noTruth)}</p>}
      {missing.length > 0 && <p>{text.missing(missing.length)}</p>}
      {rejected.map((why) => (
        <p key={why}>
          <NodeText>{why}</NodeText>
        </p>
      ))}
    </Note>
  )
}

/** Takes files or a camera's images, with one button for each use and label. */
export function AddImages({ recipe, canTeach }: { recipe: Recipe; canTeach: boolean }) {
  const text = useTexts(texts)
  const {
    name,
    user: { by },
    reload,
  } = useShownSet()
  const request = useRequest()
  const prompt = useReasonPrompt()
  const { shows, fields } = useViewChoice(recipe)
  const [last, setLast] = useState<{ use: (typeof uses)[number]; addition: TestSetAddition }>()
  const { labelFiles, remarks } = useLabelledFiles()
  const addChosen = (files: File[], use: (typeof uses)[number], label: (typeof labels)[number]) =>
    request.run(async (work) => {
      setLast(undefined)
      const images = await labelFiles(files, label)
      if (images.length === 0) return
      await prompt.attempt(async (reason) => {
        const form = { ...shows, use, by, reason }
        setLast({ use, addition: await addFiles(name, images, form, work).finally(reload) })
      })
    })
  const addResults = async (
    images: TestImage[],
    use: (typeof uses)[number],
    label: (typeof labels)[number],
    reason: string,
  ) => {
    setLast(undefined)
    const results = images.flatMap((it) => ('result' in it ? [it.result] : []))
    await longCall('POST /v1/collections/{recipe}/collect', {
      path: { recipe: name },
      body: { results, by },
    })
    const body = { items: results, ...actions[label].change, ...actions[use].change, by, reason }
    const { leftOut } = await longCall('POST /v1/testsets/{name}/items/update', {
      path: { name },
      body,
    })
    if (leftOut.length > 0) throw new Error(text.leftOut(leftOut.join(', ')))
  }
  return (
    <>
      <div className="collection-add" inert={request.busy}>
        {fields}
        {uses
          .filter((use) => canTeach || use === 'testing')
          .map((use) => (
            <div key={use} className="drop-zone" role="group" aria-label={text.addFor[use]}>
              <b className="grow">{text.addFor[use]}</b>
              {labels.map((label) => (
                <ImageChooser
                  key={label}
                  compact
                  multiple={label}
                  recipe={name}
                  label={text.inputs[use][label]}
                  prompt={text.parts[label]}
                  onFiles={(files) => addChosen(files, use, label)}
                  onChosen={(images) =>
                    request.run(() =>
                      prompt.attempt((reason) =>
                        addResults(images, use, label, reason).finally(reload),
                      ),
                    )
                  }
                />
              ))}
            </div>
          ))}
      </div>
      {request.busy && <UploadSteps uploaded={request.uploaded} onCancel={request.cancel} />}
      {remarks}
      <ErrorText error={request.error} />
      {prompt.dialog}
      {last && (
        <Added addition={last.addition}>
          {last.addition.otherUse.length > 0 && (
            <p>{text.otherUse[last.use](last.addition.otherUse.join(', '))}</p>
          )}
        </Added>
      )}
    </>
  )
}
