import { useState } from 'react'
import { longCall } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { Dialog } from '../../ui/Dialog.tsx'
import { useRequest, type Work } from '../../ui/hooks.ts'
import type { InstallAddonResponse } from '../../wire.gen.ts'
import { ErrorText, Note } from '../ui/layout.tsx'
import { NeedsAdmin } from '../ui/NeedsAdmin.tsx'
import { UploadSteps } from '../ui/Steps.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { FilePicker } from '../versions/FilePicker.tsx'
import '../versions/style.css'
import { texts } from './i18n/index.ts'
import './style.css'

export type AddonKind = 'text' | 'backbone'

/** The node downloads only the backbone, because we know no digest of the text model. */
const sources = {
  text: 'https://huggingface.co/PaddlePaddle/PP-OCRv6_small_rec_onnx',
  backbone: 'https://huggingface.co/facebook/dinov2-small/resolve/main/model.safetensors',
}
const extensions = { text: '.onnx,.yml,.yaml', backbone: '.safetensors,.onnx' }

const isDictionary = ({ name }: File) => /\.ya?ml$/i.test(name)

/** onClose gets the add-on's ID if it was installed. */
export function InstallDialog({ kind, onClose }: { kind: AddonKind; onClose(id?: string): void }) {
  const { t, role } = useApp()
  const text = useTexts(texts)
  const [files, setFiles] = useState<File[]>([])
  const [installed, setInstalled] = useState<InstallAddonResponse>()
  const { busy, error, uploaded, run, cancel } = useRequest()
  const downloads = kind === 'backbone' && files.length === 0
  const canInstall = role === 'admin' && !installed

  // The text model's two files may be chosen one after the other.
  const pick = (picked: File[]) => {
    const isReplaced = (old: File) =>
      kind !== 'text' || picked.some((it) => isDictionary(it) === isDictionary(old))
    setFiles([...files.filter((old) => !isReplaced(old)), ...picked])
  }
  const install = async (work: Work) => {
    const body = new FormData()
    body.set('kind', kind)
    for (const file of files) body.append('file', file)
    const response = await longCall('POST /v1/addons', { body, ...work })
    if (response.warnings.length > 0) setInstalled(response)
    else onClose(response.id)
  }
  const close = () => {
    cancel()
    onClose(installed?.id)
  }
  return (
    <Dialog
      title={text[kind].install}
      className="form-dialog addon-dialog"
      persistent
      onClose={close}
    >
      <p>{text[kind].about}</p>
      {role !== 'admin' && <NeedsAdmin />}
      {canInstall && (
        <>
          <p>{text[kind].steps}</p>
          <a href={sources[kind]} target="_blank" rel="noreferrer">
            {sources[kind]}
          </a>
          <FilePicker label={text.chooseFiles} accept={extensions[kind]} onPick={pick}>
            {files.map(({ name }) => name).join(', ') || text.noFiles}
          </FilePicker>
        </>
      )}
      {busy &&
        (downloads ? (
          <output>{text.downloading}</output>
        ) : (
          <UploadSteps uploaded={uploaded ?? 0} />
        ))}
      {installed && (
        <Note tone="warning">
          {text.notEverywhere} <NodeText>{installed.warnings.join('; ')}</NodeText>
        </Note>
      )}
      <ErrorText error={error} />
      <div className="button-row end">
        <button className="button-secondary" onClick={close}>
          {canInstall ? t.cancel : t.close}
        </button>
        {canInstall && (
          <button
            className="button-primary"
            disabled={busy || (!downloads && files.length === 0)}
            onClick={() => run(install)}
          >
            {downloads ? text.download : text.upload}
          </button>
        )}
      </div>
    </Dialog>
  )
}
