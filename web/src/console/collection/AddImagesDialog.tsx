import { useState } from 'react'
import { lacksReason } from '../../api/http.ts'
import { longCall } from '../../api/routes.ts'
import type { Work } from '../../ui/hooks.ts'
import type { TestSetAddition } from '../../wire.gen.ts'
import { imageTypes } from '../products/try/files.ts'
import { useLabelledFiles, type LabelledImage } from '../products/try/folders.tsx'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Field } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import type { TabProps } from '../versions/api.ts'
import { FilePicker } from '../versions/FilePicker.tsx'
import { texts } from './i18n/index.ts'
import { Choices, FramesFields, lastShift, toFilter } from '../versions/parts.tsx'
import { useViewChoice } from './AddImages.tsx'
import { addFiles } from './files.ts'

const sources = ['files', 'results'] as const

interface Props extends TabProps {
  set: string
  onAdded(addition: TestSetAddition): void
  onClose(): void
}

/** Adds labelled files, or results that an operator has decided, to a test set. */
export function AddImagesDialog({ recipe, user, set, onAdded, onClose }: Props) {
  const text = useTexts(texts)
  const { shows, fields } = useViewChoice(recipe.active)
  const [source, setSource] = useState<(typeof sources)[number]>('files')
  const [label, setLabel] = useState(set.slice(recipe.name.length + 1))
  const [files, setFiles] = useState({ good: [] as LabelledImage[], defect: [] as LabelledImage[] })
  const { labelFiles, remarks } = useLabelledFiles()
  const [frames, setFrames] = useState(lastShift)
  const [withReason, setWithReason] = useState(false)

  const send = async (reason: string, work: Work) => {
    const name = label.trim() ? `${recipe.name}:${label.trim()}` : recipe.name
    if (source === 'results') {
      const body = { filter: toFilter(frames), by: user.by }
      const { addition } = await longCall('POST /v1/testsets/{name}/results', {
        path: { name },
        body,
        signal: work.signal,
      })
      return addition!
    }
    return addFiles(name, [...files.good, ...files.defect], { ...shows, by: user.by, reason }, work)
  }
  const submit = async (reason: string, work: Work) => {
    try {
      onAdded(await send(reason, work))
    } catch (error) {
      if (!lacksReason(error)) throw error
      setWithReason(true)
      throw new Error(text.exclusion.why, { cause: error })
    }
  }
  const picker = (truth: keyof typeof files) => (
    <FilePicker
      label={text.files[truth]}
      accept={imageTypes}
      onPick={async (picked) => {
        const images = await labelFiles(picked, truth === 'good' ? 'good' : 'bad')
        setFiles((old) => ({ ...old, [truth]: images }))
      }}
    >
      {text.files.chosen(files[truth].length)}
    </FilePicker>
  )
  return (
    <FormDialog
      title={text.add}
      submit={text.addAction}
      withReason={withReason}
      onSubmit={submit}
      onClose={onClose}
    >
      <Choices
        label={text.source}
        options={sources.map((it) => [it, text.sources[it]])}
        value={source}
        onChange={setSource}
      />
      {source === 'files' ? (
        <>
          {picker('good')}
          {picker('defect')}
          {remarks}
          {fields}
        </>
      ) : (
        <FramesFields value={frames} onChange={setFrames} />
      )}
      <Field label={text.label} hint={text.labelHint(recipe.name)}>
        <input value={label} onChange={(event) => setLabel(event.target.value)} />
      </Field>
    </FormDialog>
  )
}
