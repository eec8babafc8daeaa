// Uploads an ONNX model in two steps: the files, and then the manifest.
import { lazy, Suspense, useEffect, useState, type FormEvent } from 'react'
import { longCall } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { Dialog } from '../../ui/Dialog.tsx'
import { useRequest, type Work } from '../../ui/hooks.ts'
import { maxCommentLength } from '../../ui/TextPrompt.tsx'
import type { ImportModelResponse, ModelRef } from '../../wire.gen.ts'
import { ErrorText, Field, Note } from '../ui/layout.tsx'
import { UploadSteps } from '../ui/Steps.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { FilePicker } from './FilePicker.tsx'
import { texts } from './i18n/index.ts'
import {
  graphFile,
  manifestFile,
  parseProblem,
  sortModelFiles,
  weightsFiles,
} from './modelFiles.ts'
import { Button } from './parts.tsx'

const YamlEditor = lazy(async () => ({
  default: (await import('../ui/YamlEditor.tsx')).YamlEditor,
}))

type Files = Map<string, Blob>

function formOf(files: Files, names: string[], fields: Record<string, string> = {}): FormData {
  const form = new FormData()
  for (const [field, value] of Object.entries(fields)) form.set(field, value)
  for (const name of names) {
    const file = files.get(name)
    if (file) form.append('file', file, name)
  }
  return form
}

function importModel(name: string, body: FormData, work?: Partial<Work>) {
  return longCall('POST /v1/models/{name}/import', { path: { name }, body, ...work })
}

/** What the first step hands to the second. */
interface Imported {
  name: string
  files: Files
  answer: ImportModelResponse
}

interface StepProps {
  onClose(): void
}

function FilesStep(props: StepProps & { name?: string; onImported(it: Imported): void }) {
  const { t } = useApp()
  const text = useTexts(texts).upload
  const [chosen, setChosen] = useState<ReturnType<typeof sortModelFiles<File>>>()
  const [typedName, setTypedName] = useState(props.name)
  const [labels, setLabels] = useState('')
  const [asksLabels, setAsksLabels] = useState(false)
  const { busy, error, uploaded, run, cancel } = useRequest()
  useEffect(() => cancel, [])
  const model = typeof chosen === 'object' ? chosen : undefined
  const name = typedName ?? model?.name ?? ''
  const main = [graphFile, ...weightsFiles(model?.files), manifestFile]
  const submit = (event: FormEvent) => {
    event.preventDefault()
    if (!model) return
    const { files } = model
    run(async (work) => {
      const answer = await importModel(name, formOf(files, main, { labels }), work)
      const lacksLabels =
        !files.has(manifestFile) && answer.problems.some((it) => it.includes('labels: UNKNOWN'))
      if (lacksLabels && !asksLabels) setAsksLabels(true)
      else props.onImported({ name, files, answer })
    })
  }
  return (
    <form onSubmit={submit}>
      <p>{text.intro}</p>
      <FilePicker
        label={text.chooseFiles}
        folderLabel={text.chooseFolder}
        onPick={(files) => {
          setChosen(sortModelFiles(files))
          setAsksLabels(false)
          setLabels('')
        }}
      >
        {model ? main.flatMap((it) => model.files.get(it)?.name ?? []).join(', ') : text.drop}
      </FilePicker>
      {typeof chosen === 'string' && (
        <p className="error" role="alert">
          {text[chosen]}
        </p>
      )}
      <Field label={text.name} hint={text.nameHint}>
        <input
          required
          pattern="[a-z0-9][a-z0-9_\-]*"
          value={name}
          onChange={(event) => setTypedName(event.target.value)}
        />
      </Field>
      {asksLabels && <Note tone="warning">{text.labelsMissing}</Note>}
      {asksLabels && (
        <Field label={text.labels} hint={text.labelsHint}>
          {' '}
          <input
            required
            autoFocus
            value={labels}
            onChange={(event) => setLabels(event.target.value)}
          />
        </Field>
      )}
      <ErrorText error={error} />
      {busy && <UploadSteps uploaded={uploaded} />}
      <div className="button-row end">
        <Button onClick={props.onClose}>{t.cancel}</Button>
        <button className="button-primary" disabled={busy || !model}>
          {text.read}
        </button>
      </div>
    </form>
  )
}

/** How long after the last key the manifest is checked. Milliseconds. */
const checkDelay = 400

interface ManifestProps extends StepProps {
  imported: Imported
  by: string
  onUploaded(ref: ModelRef): void
}

function ManifestStep({ imported, by, onUploaded, onClose }: ManifestProps) {
  const { name, answer: first } = imported
  const { t } = useApp()
  const all = useTexts(texts)
  const text = all.upload
  const [manifest, setManifest] = useState(first.manifest)
  const [checked, setChecked] = useState(first)
  const [reason, setReason] = useState('')
  const { busy, error, uploaded, run, cancel } = useRequest()
  useEffect(() => cancel, [])
  const files = new Map(imported.files).set(manifestFile, new Blob([manifest]))
  // The graph is too large to send with each key. The upload compares the manifest with it.
  const check = (signal?: AbortSignal) =>
    importModel(name, formOf(files, [manifestFile]), { signal })
  useEffect(() => {
    if (manifest === first.manifest) return setChecked(first)
    const abort = new AbortController()
    // If this fails, the upload shows why.
    const timer = setTimeout(() => check(abort.signal).then(setChecked, () => {}), checkDelay)
    return () => {
      clearTimeout(timer)
      abort.abort()
    }
  }, [manifest])

  const submit = (event: FormEvent) => {
    event.preventDefault()
    run(async (work) => {
      const latest = await check()
      if (latest.problems.length > 0) return setChecked(latest)
      const body = formOf(files, [...latest.files, ...weightsFiles(files)], { by, reason })
      const path = { name, version: latest.nextVersion }
      const added = await longCall('PUT /v1/models/{name}/versions/{version}', {
        path,
        body,
        ...work,
      })
      onUploaded(added.model!)
      onClose()
    })
  }
  const problems = checked.problems.map(parseProblem)
  const missing = checked.files.filter((it) => !files.has(it))
  const proposed = !imported.files.has(manifestFile)
  return (
    <form onSubmit={submit}>
      <p>
        <b>{t.withVersion(name, checked.nextVersion)}</b>{' '}
        {proposed && (first.family ? text.recognised(first.family) : text.notRecognised)}{' '}
        {proposed && text.checkAssumed}
      </p>
      {first.warnings.length > 0 && (
        <Note tone="warning">
          {first.warnings.map((warning) => (
            <p key={warning}>
              <NodeText>{warning}</NodeText>
            </p>
          ))}
        </Note>
      )}
      <Suspense>
        <YamlEditor
          label={manifestFile}
          value={manifest}
          problems={problems}
          onChange={setManifest}
        />
      </Suspense>
      {missing.length > 0 && <Note tone="bad">{text.missing(missing.join(', '))}</Note>}
      {problems.length + missing.length === 0 && <Note tone="good">{text.complete}</Note>}
      <Field label={all.reason}>
        <input
          required
          maxLength={maxCommentLength}
          value={reason}
          onChange={(event) => setReason(event.target.value)}
        />
      </Field>
      <ErrorText error={error} />
      {busy && <UploadSteps uploaded={uploaded} />}
      <div className="button-row end">
        <Button onClick={onClose}>{t.cancel}</Button>
        <button className="button-primary" disabled={busy || problems.length + missing.length > 0}>
          {text.action}
        </button>
      </div>
    </form>
  )
}

/** name is proposed in place of the file's. */
export function UploadDialog({
  name,
  ...props
}: Omit<ManifestProps, 'imported'> & { name?: string }) {
  const text = useTexts(texts).upload
  const [imported, setImported] = useState<Imported>()
  return (
    <Dialog
      title={text.title}
      className={`form-dialog ${imported ? 'versions-upload' : ''}`}
      persistent
      onClose={props.onClose}
    >
      {imported ? (
        <ManifestStep {...props} imported={imported} />
      ) : (
        <FilesStep name={name} onImported={setImported} onClose={props.onClose} />
      )}
    </Dialog>
  )
}
