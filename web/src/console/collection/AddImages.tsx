import { useState, type ReactNode } from 'react'
import { longCall } from '../../api/routes.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { useRequest, type Work } from '../../ui/hooks.ts'
import type { Recipe, TestSetAddition } from '../../wire.gen.ts'
import type { TestImage } from '../products/try/api.ts'
import { ImageChooser } from '../products/try/ImageChooser.tsx'
import { ErrorText, Field, Note } from '../ui/layout.tsx'
import { UploadSteps } from '../ui/Steps.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { useShownSet } from './context.ts'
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
  const add = async (
    images: TestImage[],
    use: (typeof uses)[number],
    label: (typeof labels)[number],
    reason: string,
    work: Work,
  ) => {
    setLast(undefined)
    const results = images.flatMap((it) => ('result' in it ? [it.result] : []))
    if (results.length > 0) {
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
      return
    }
    const body = new FormData()
    for (const [field, value] of Object.entries({ ...shows, use, by, reason })) {
      body.set(field, value)
    }
    for (const it of images) {
      if ('file' in it) body.append(label === 'bad' ? 'defect' : 'good', it.file)
    }
    const { addition } = await longCall('POST /v1/testsets/{name}/files', {
      path: { name },
      body,
      ...work,
    })
    setLast({ use, addition: addition! })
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
                  onChosen={(images) =>
                    request.run((work) =>
                      prompt.attempt((reason) =>
                        add(images, use, label, reason, work).finally(reload),
                      ),
                    )
                  }
                />
              ))}
            </div>
          ))}
      </div>
      {request.busy && <UploadSteps uploaded={request.uploaded} onCancel={request.cancel} />}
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
