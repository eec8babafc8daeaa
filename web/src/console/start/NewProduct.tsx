import { ArrowLeft, Grid3x3 } from 'lucide-react'
import { lazy, Suspense, useEffect, useState, type ReactNode } from 'react'
import { href, navigate, type Params } from '../../app/route.ts'
import { ownerOf } from '../../auth/api.ts'
import { useRequest } from '../../ui/hooks.ts'
import { addImages, forgetImages } from '../collection/additions.ts'
import { ImportProduct } from '../products/Archive.tsx'
import { CheckCards, CheckChoices, type CheckKind } from '../products/editor/CheckCards.tsx'
import { editKey } from '../products/editor/edits.ts'
import { firstEdit, withBelt } from '../products/editor/firstEdit.ts'
import { texts as editorTexts } from '../products/editor/i18n/index.ts'
import { cropsOf, factsOf, parseRecipe } from '../products/editor/recipe.ts'
import { checksOf } from '../products/editor/toolKinds.ts'
import { beginProduct } from '../products/editor/unfinished.ts'
import { FromModel } from '../products/FromModel.tsx'
import { filesIn, type Template, type TestImage } from '../products/try/api.ts'
import { FileThumbnail } from '../products/try/Filmstrip.tsx'
import { ImageChooser } from '../products/try/ImageChooser.tsx'
import type { StationName } from '../stations/api.ts'
import { sampleProduct } from '../teach/api.ts'
import { TeachProduct } from '../teach/TeachProduct.tsx'
import { UnfinishedTeaching } from '../teach/UnfinishedTeaching.tsx'
import { setBelt } from '../teach/useTeaching.ts'
import { ErrorText, Field, Page } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { linkTo, type Tab, type User } from '../versions/api.ts'
import { CameraImage } from './CameraImage.tsx'
import { readFirstImages, type FirstImages } from './firstImages.ts'
import { texts } from './i18n/index.ts'
import { ModelChoice } from './ModelChoice.tsx'
import './style.css'

const NewBelt = lazy(() => import('../belt/NewBelt.tsx'))

const validName = /^[a-z0-9][a-z0-9_-]*$/

interface Props {
  /** line and station: where the image is taken. belt: the steps of a video. check, name and model: the step after the question. */
  params: Params
  user: User
  notes: ReactNode
  /** The names of the products that exist. */
  taken: string[]
  /** The product goes on in the editor. */
  onBegun(name: string): void
  /** The product was taught or made from a model, and is active. */
  onCreated(name: string, station?: StationName, tab?: Tab): void
}

/** Asks for a name, the first images, and what to check. Only the user and the URL decide what it shows, never the node. */
export function NewProduct({ params, user, notes, taken, onBegun, onCreated }: Props) {
  const text = useTexts(texts)
  const { question } = useTexts(editorTexts)
  const request = useRequest()
  const [name, setName] = useState('')
  const [images, setImages] = useState<
    FirstImages & { optics?: Template['optics']; belt?: string }
  >()
  const [video, setVideo] = useState<File>()
  const station =
    params.line && params.station ? { line: params.line, station: params.station } : undefined
  const [wantsCamera, setWantsCamera] = useState<boolean>()
  const showsCamera = wantsCamera ?? Boolean(station)
  const step = (more: Params = {}) => ({ new: 'true', ...station, ...more })

  const take = (chosen: TestImage[], optics?: Template['optics']) =>
    request.run(async () => {
      const files = filesIn(chosen)
      if (files.length === 1 && files[0].type.startsWith('video/')) {
        setVideo(files[0])
        return navigate('products', step({ belt: 'true' }))
      }
      const read = await readFirstImages(files, text)
      setImages({ ...read, optics })
      setName((typed) => typed || read.name)
      setWantsCamera(false)
    })
  const takeWindows = (windows: File[], belt: string) => {
    const all = windows.map((file) => ({ file }))
    const description = text.windows(all.length)
    setImages({ all, count: all.length, template: windows[0], name, description, belt })
    setWantsCamera(false)
    navigate('products', step())
  }
  // The card adds the images. They stay with the product if the engineer then chooses another check of that card.
  const isFirstStep = !params.check
  // Until then, only this browser tab has them.
  useEffect(() => {
    const ask = (event: Event) => event.preventDefault()
    if (images && isFirstStep) addEventListener('beforeunload', ask)
    return () => removeEventListener('beforeunload', ask)
  }, [images, isFirstStep])
  const beginInEditor = (check: CheckKind) =>
    request.run(async () => {
      const { all, count, label, template, optics, belt } = images!
      const first = await firstEdit(name, template, optics)
      const blank = { ...first, yaml: withBelt(first.yaml, belt) }
      // A single image is only the template.
      if (count > 1 && isFirstStep) {
        const labelling = check === 'kind' ? { byClass: true } : { label }
        await addImages(name, all, { ...factsOf(parseRecipe(blank.yaml)!, 'part'), ...labelling })
      }
      const owner = { key: editKey(user.identity.name, name), name, by: user.by }
      await beginProduct(owner, { ...blank, taught: cropsOf(blank) }, { check, station })
      onBegun(name)
    })
  const choose = (check: CheckKind) => {
    if (isFirstStep) forgetImages(name)
    if (isFirstStep && check === 'surface') void addImages(name, images!.all, { label: 'good' })
    if (check === 'surface' && images) setBelt([ownerOf(user.by), name, ''], images.belt)
    if (check === 'surface' || check === 'model') navigate('products', step({ check, name }))
    else beginInEditor(check)
  }

  if (params.check && params.name) {
    const { check, model, name: product } = params
    const first = product === name ? images?.template : undefined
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
            {...{ user, station }}
            isTaken={taken.includes(product)}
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
            belt={first && images?.belt}
            onCreated={created}
          />
        )}
      </Page>
    )
  }

  const isTaken = taken.includes(name)
  const hasName = validName.test(name) && !isTaken
  const nameHint = name && !hasName ? text.nameHint : undefined
  const nameField = (
    <Field label={text.name} hint={isTaken ? text.taken : nameHint}>
      <input
        value={name}
        maxLength={64}
        aria-invalid={name !== '' && !hasName}
        onChange={({ target }) => setName(target.value.toLowerCase().replaceAll(' ', '-'))}
      />
    </Field>
  )
  if (params.belt) {
    return (
      <Suspense>
        <NewBelt
          {...{ name, hasName, nameField, taken, station, user }}
          file={video}
          backLink={href('products', step())}
          onName={setName}
          onStation={(it) => navigate('products', { new: 'true', belt: 'true', ...it }, true)}
          onDone={takeWindows}
        />
      </Suspense>
    )
  }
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
    <Page className="start" title={text.title} actions={!images && actions}>
      {notes}
      <UnfinishedTeaching
        taken={taken}
        onContinue={(it) => navigate('products', step({ check: 'surface', name: it }))}
      />
      <div className="card start-product">
        {nameField}
        <ImageChooser
          name={text.images}
          labelledAs="good"
          replaces
          prompt={
            <>
              {images && <FileThumbnail file={images.template} width={400} />}
              <div>
                <b>{text.images}</b>
                <p className="muted">{images?.description ?? text.imagesHint}</p>
              </div>
            </>
          }
          onChosen={take}
        >
          <button
            className="button-secondary"
            aria-expanded={showsCamera}
            onClick={() => setWantsCamera(!showsCamera)}
          >
            {text.fromCamera}
          </button>
          {(!images || images.belt) && (
            <a className="button-secondary" href={href('products', step({ belt: 'true' }))}>
              {text.fromVideo}
            </a>
          )}
        </ImageChooser>
      </div>
      <ErrorText error={request.error} />
      {showsCamera && (
        <CameraImage
          {...{ station, user }}
          onStation={(it) => {
            setWantsCamera(true)
            navigate('products', { new: 'true', ...it }, true)
          }}
          onImage={(file, optics) => take([{ file }], optics)}
        />
      )}
      <div className="heading start-question">
        <h2>{question}</h2>
        <p className="muted" role="status">
          {!(hasName && images) && text.incomplete}
        </p>
      </div>
      <fieldset disabled={!hasName || !images || request.busy}>
        <CheckCards onChosen={choose} />
      </fieldset>
    </Page>
  )
}
