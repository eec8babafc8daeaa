// Takes a product to another plant as one file.
import { Download, Upload } from 'lucide-react'
import { useRef, useState } from 'react'
import { fetchBlob } from '../../api/http.ts'
import { apiURL, longCall } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { href, path } from '../../app/route.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { Dialog } from '../../ui/Dialog.tsx'
import { useRequest, type Work } from '../../ui/hooks.ts'
import type { ImportProductResponse } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { ErrorText, Note } from '../ui/layout.tsx'
import { UploadSteps } from '../ui/Steps.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

const mebibyte = 2 ** 20

export function ExportProduct({ name }: { name: string }) {
  const text = useTexts(texts).archive
  const [open, setOpen] = useState(false)
  const [withTestSet, setWithTestSet] = useState(false)
  const preview = useResource(
    open ? apiURL('/v1/recipes/{name}/archive/preview', { path: { name } }) : undefined,
    60_000,
  )
  const tooLarge = preview.value?.imagesFit === false && preview.value
  // A plain link would turn a refusal into a failed download without a reason.
  const download = async (_: string, { signal }: Work) => {
    const url = apiURL('/v1/recipes/{name}/archive', {
      path: { name },
      query: { test_set: withTestSet },
    })
    const link = document.createElement('a')
    link.href = URL.createObjectURL(await fetchBlob(url, signal))
    link.download = `${name}.zip`
    link.click()
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000)
  }
  return (
    <>
      <button className="button-secondary" onClick={() => setOpen(true)}>
        <Download size={16} aria-hidden />
        {text.export}
      </button>
      {open && (
        <FormDialog
          title={text.export}
          submit={text.download}
          onSubmit={download}
          onClose={() => setOpen(false)}
        >
          <p>{text.exportHint}</p>
          <label className="check">
            <input
              type="checkbox"
              checked={withTestSet}
              disabled={!!tooLarge && !withTestSet}
              onChange={(e) => setWithTestSet(e.target.checked)}
            />
            {text.withTestSet}
          </label>
          {tooLarge && (
            <Note tone="warning">
              {text.tooLarge(
                Math.ceil(Number(tooLarge.imageBytes) / mebibyte),
                Math.floor(Number(tooLarge.roomBytes) / mebibyte),
              )}
            </Note>
          )}
          <ErrorText error={preview.error} />
        </FormDialog>
      )}
    </>
  )
}

export function ImportProduct() {
  const { t, operator } = useApp()
  const text = useTexts(texts).archive
  const input = useRef<HTMLInputElement>(null)
  const request = useRequest()
  const [open, setOpen] = useState(false)
  const [imported, setImported] = useState<ImportProductResponse>()
  const send = (file: File) =>
    request.run(async (work) => {
      setImported(undefined)
      setOpen(true)
      const body = new FormData()
      body.set('by', operator)
      body.set('reason', text.reason(file.name))
      body.set('file', file)
      setImported(await longCall('POST /v1/recipes/import', { body, ...work }))
    })
  const close = () => {
    request.cancel()
    setOpen(false)
  }
  return (
    <>
      <button className="button-secondary" onClick={() => input.current!.click()}>
        <Upload size={16} aria-hidden />
        {text.import}
      </button>
      <input
        ref={input}
        hidden
        type="file"
        accept=".zip"
        aria-label={text.file}
        onChange={({ target }) => {
          if (target.files?.length) send(target.files[0])
          target.value = ''
        }}
      />
      {open && (
        <Dialog title={text.import} className="form-dialog" persistent onClose={close}>
          {request.busy && <UploadSteps uploaded={request.uploaded} />}
          <ErrorText error={request.error} />
          {imported && <Note tone="good">{text.imported(imported.recipe)}</Note>}
          {imported?.notes.map((note) => (
            <Note key={note} tone="warning">
              <NodeText>{note}</NodeText>
            </Note>
          ))}
          <div className="button-row end">
            <button className="button-secondary" onClick={close}>
              {request.busy ? t.cancel : t.close}
            </button>
            {imported && (
              <a
                className="button-primary"
                href={href(path`products/${imported.recipe}/revisions`, { draft: imported.draft })}
                onClick={close}
              >
                {text.review}
              </a>
            )}
          </div>
        </Dialog>
      )}
    </>
  )
}
