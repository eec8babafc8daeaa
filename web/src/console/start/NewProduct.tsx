import { ArrowLeft, Camera, Grid3x3, ImagePlus } from 'lucide-react'
import { useEffect, useRef, useState, type DragEvent, type ReactNode } from 'react'
import { href, navigate, type Params } from '../../app/route.ts'
import { useRequest } from '../../ui/hooks.ts'
import { ImportProduct } from '../products/Archive.tsx'
import type { Beginning } from '../products/ChecksTab.tsx'
import { CheckCards, CheckChoices, type CheckKind } from '../products/editor/CheckCards.tsx'
import { firstEdit } from '../products/editor/firstEdit.ts'
import { texts as editorTexts } from '../products/editor/i18n/index.ts'
import { checksOf } from '../products/editor/toolKinds.ts'
import { FromModel } from '../products/FromModel.tsx'
import type { Template } from '../products/try/api.ts'
import type { StationName } from '../stations/api.ts'
import { sampleProduct } from '../teach/api.ts'
import { sampleFromFile, type Sample } from '../teach/samples.ts'
import { TeachProduct } from '../teach/TeachProduct.tsx'
import { UnfinishedTeaching } from '../teach/UnfinishedTeaching.tsx'
import { droppedFiles, imageTypes } from '../products/try/files.ts'
import { SkippedFiles, useImageSelection } from '../products/try/SkippedFiles.tsx'
import { ErrorText, Field, Page } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { linkTo, type Tab, type User } from '../versions/api.ts'
import { CameraImage } from './CameraImage.tsx'
import { texts } from './i18n/index.ts'
import { ModelChoice } from './ModelChoice.tsx'
import './style.css'

const validName = /^[a-z0-9][a-z0-9_-]*$/

interface Props {
  /** line and station: where the image is taken. check, name and model: the step after the question. */
  params: Params
  user: User
  notes: ReactNode
  /** The names of the products that exist. */
  taken: string[]
  /** The product goes on in the editor. */
  onBegun(beginning: Beginning): void
  /** The product was taught or made from a model, and is active. */
  onCreated(name: string, station?: StationName, tab?: Tab): void
}

/** Asks for a name, one image, and what to check. Only the user and the URL decide what it shows, never the node. */
export function NewProduct({ params, user, notes, taken, onBegun, onCreated }: Props) {
  const text = useTexts(texts)
  const { question } = useTexts(editorTexts)
  const request = useRequest()
  const [name, setName] = useState('')
  const [image, setImage] = useState<Sample & { file: File; optics?: Template['optics'] }>()
  const station =
    params.line && params.station ? { line: params.line, station: params.station } : undefined
  const [wantsCamera, setWantsCamera] = useState<boolean>()
  const showsCamera = wantsCamera ?? Boolean(station)
  const step = (more: Params = {}) => ({ new: 'true', ...station, ...more })

  const take = (file: File, optics?: Template['optics']) =>
    request.run(async () => {
      const sample = await sampleFromFile(file).catch(() => undefined)
      if (!sample) throw new Error(text.unreadable(file.name))
      setImage({ ...sample, file, optics })
      setWantsCamera(false)
    })
  const beginInEditor = (check: CheckKind) =>
    request.run(async () => {
      const { file, optics } = image!
      const blank = await firstEdit(name, file, optics)
      onBegun({ name, check, station, blank })
    })
  const choose = (check: CheckKind) => {
    if (check === 'surface' || check === 'model') navigate('products', step({ check, name }))
    else beginInEditor(check)
  }

  if (params.check && params.name) {
    const { check, model, name: product } = params
    const first = product === name ? image?.file : undefined
    const created = (it: string, tab?: Tab) => onCreated(it, station, tab)
    const actions = (
      <>
        {check === 'surface' && first && (
          <button className="button-secondary" onClick={() => beginInEditor(check)}>
            <Grid3x3 size={16} aria-hidden />
            {text.tray}
          </button>
        )}
        <a className="button-secondary" href={href('products', step())}>
          <ArrowLeft size={16} aria-hidden />
          {text.back}
        </a>
      </>
    )
    return (
      <Page className="products" title={text.titleOf(product)} actions={actions}>
        <ErrorText error={request.error} />
        {first && <CheckChoices checks={checksOf('defects')} chosen={check} onChosen={choose} />}
        {check === 'surface' && (
          <TeachProduct
            key={product}
            name={product}
            {...{ first, station }}
            rendered={product === sampleProduct}
            onCreated={created}
          />
        )}
        {check === 'model' && !model && (
          <ModelChoice
            onChosen={(label) => navigate('products', step({ check, name: product, model: label }))}
          />
        )}
        {check === 'model' && model && (
          <FromModel
            key={model}
            label={model}
            proposedName={product}
            {...{ first, taken }}
            onCreated={created}
          />
        )}
      </Page>
    )
  }

  const isTaken = taken.includes(name)
  const hasName = validName.test(name) && !isTaken
  const nameHint = name && !hasName ? text.nameHint : undefined
  const sampleLink = taken.includes(sampleProduct)
    ? linkTo(sampleProduct, 'run')
    : href('products', { new: 'true', check: 'surface', name: sampleProduct })
  const actions = (
    <>
      <a className="button-secondary" href={sampleLink}>
        {text.trySample}
      </a>
      <ImportProduct />
    </>
  )
  return (
    <Page className="start" title={text.title} actions={!image && actions}>
      {notes}
      <UnfinishedTeaching
        onContinue={(it) => navigate('products', step({ check: 'surface', name: it }))}
      />
      <div className="card start-product">
        <Field label={text.name} hint={isTaken ? text.taken : nameHint}>
          <input
            value={name}
            maxLength={64}
            aria-invalid={name !== '' && !hasName}
            onChange={({ target }) => setName(target.value.toLowerCase().replaceAll(' ', '-'))}
          />
        </Field>
        <FirstImage image={image} onFile={take}>
          <button
            className="button-secondary"
            aria-expanded={showsCamera}
            onClick={() => setWantsCamera(!showsCamera)}
          >
            <Camera size={16} aria-hidden />
            {text.fromCamera}
          </button>
        </FirstImage>
      </div>
      <ErrorText error={request.error} />
      {showsCamera && (
        <CameraImage
          {...{ station, user }}
          onStation={(it) => {
            setWantsCamera(true)
            navigate('products', { new: 'true', ...it }, true)
          }}
          onImage={take}
        />
      )}
      <div className="heading start-question">
        <h2>{question}</h2>
        <p className="muted" role="status">
          {!(hasName && image) && text.incomplete}
        </p>
      </div>
      <fieldset disabled={!hasName || !image || request.busy}>
        <CheckCards onChosen={choose} />
      </fieldset>
    </Page>
  )
}

function FirstImage({
  image,
  children,
  onFile,
}: {
  image?: Sample
  children: ReactNode
  onFile(file: File): void
}) {
  const text = useTexts(texts)
  const input = useRef<HTMLInputElement>(null)
  const canvas = useRef<HTMLCanvasElement>(null)
  useEffect(() => {
    if (image) canvas.current!.getContext('2d')!.drawImage(image.preview, 0, 0)
  }, [image])
  const { select, skipped } = useImageSelection(1)
  const onDrop = (event: DragEvent) => {
    event.preventDefault()
    void droppedFiles(event.dataTransfer).then((files) => {
      const [file] = select(files)
      if (file) onFile(file)
    })
  }
  return (
    <div className="drop-zone" onDragOver={(event) => event.preventDefault()} onDrop={onDrop}>
      {image ? (
        <canvas
          key={image.id}
          ref={canvas}
          width={image.preview.width}
          height={image.preview.height}
        />
      ) : (
        <ImagePlus size={28} aria-hidden />
      )}
      <div className="grow">
        <b>{text.image}</b>
        <p className="muted">
          {image ? `${image.name} · ${image.width} × ${image.height} px` : text.imageHint}
        </p>
      </div>
      <button className="button-secondary" onClick={() => input.current!.click()}>
        {text.chooseFile}
      </button>
      {children}
      <input
        ref={input}
        hidden
        type="file"
        accept={imageTypes}
        aria-label={text.image}
        onChange={({ target }) => {
          if (target.files?.length) onFile(target.files[0])
          target.value = '' // so that the same file can be chosen again
        }}
      />
      <SkippedFiles skipped={skipped} />
    </div>
  )
}
