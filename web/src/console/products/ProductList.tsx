import { ImageOff } from 'lucide-react'
import type { ReactNode } from 'react'
import { previewURL, templatePreviewURL } from '../../api/images.ts'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { QueuedImage } from '../../ui/QueuedImage.tsx'
import type { Product, Recipe, Station } from '../../wire.gen.ts'
import { itemURL } from '../collection/context.ts'
import { useSummary } from '../collection/MistakeCounts.tsx'
import { recipesOf, titleOf } from '../stations/api.ts'
import { ErrorText, Status } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { isOpen, linkTo, type RecipeHistory, type User } from '../versions/api.ts'
import { texts as versionTexts } from '../versions/i18n/index.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { ProductQuality, ProductState } from './ProductState.tsx'

/** Milliseconds. */
const slowly = 30_000
const pictureWidth = 320

/** The template, or else an image of the collection, or else the latest part. */
function Picture({ recipe, item }: { recipe?: Recipe; item?: string }) {
  const [template] = recipe?.references ?? []
  const query = { recipe: recipe?.ref.name, page_size: 10 }
  const latest = useResource(
    !template && item === '' ? apiURL('/v1/results', { query }) : undefined,
    slowly,
  ).value?.results.find(({ image }) => image?.state === 'IMAGE_STATE_KEPT')
  const url =
    (template && templatePreviewURL(recipe!.ref, template, pictureWidth)) ||
    (item && itemURL(recipe!.ref.name, { id: item }, pictureWidth)) ||
    (latest && previewURL(latest.id, pictureWidth))
  return (
    <div className="product-picture">
      {url ? <QueuedImage lazy alt="" src={url} /> : <ImageOff aria-hidden />}
    </div>
  )
}

interface ListProps {
  products: RecipeHistory[]
  /** The names of the products with unsaved edits. */
  edited: string[]
  taught?: Product[]
  user: User
}

interface TileProps extends Omit<ListProps, 'products'> {
  product: RecipeHistory
  stations?: Station[]
}

function Tile({ product, edited, taught, user, stations }: TileProps) {
  const { t } = useApp()
  const text = useTexts(texts)
  const versionText = useTexts(versionTexts)
  const { name, active } = product
  const tested = useSummary(active && name, { interval: slowly })
  const drafts = product.drafts.filter(isOpen).length
  const isEdited = edited.includes(name)
  const models = taught?.filter(({ recipes }) => recipes.includes(name))
  const query = { by: 'station', period: 'day', recipe: name } as const
  const { value: today, error } = useResource(active && apiURL('/v1/stats', { query }), slowly)
  // A camera that names the product itself may be switched off now, so today's parts count too.
  const places = stations && [
    ...new Set([
      ...stations.filter((it) => recipesOf(it).includes(name)).map(titleOf),
      ...(today?.groups ?? []).map(({ line = '', station = '' }) => titleOf({ line, station })),
    ]),
  ]
  const parts = today?.total?.parts
  const yieldToday = parts?.firstRuns
    ? text.yieldOf(((100 * parts.firstPass) / parts.firstRuns).toFixed(1), parts.firstRuns)
    : text.noParts
  const fact = (title: string, value: ReactNode) => (
    <p>
      <span className="muted">{title}</span> <span>{value}</span>
    </p>
  )
  return (
    <a className="card" href={linkTo(name, active || isEdited ? 'checks' : 'revisions')}>
      <Picture recipe={active} item={tested.value?.summary?.picture} />
      <div className="product-facts">
        <div className="button-row">
          <b>{name}</b>
          <ProductState product={product} />
          {isEdited && active && <Status tone="warning">{text.unsaved}</Status>}
          {drafts > 0 && <Status tone="warning">{versionText.openDrafts(drafts)}</Status>}
        </div>
        {active && fact(text.stations, places && (places.join(', ') || text.noStation))}
        {active && fact(text.yieldToday, today ? yieldToday : error)}
        {!!today?.total.stopped && fact(t.losses.kinds.part_stopped!, today.total.stopped)}
        {active &&
          user.seesReports &&
          fact(
            text.lastTest,
            <ProductQuality
              recipe={active}
              tested={tested}
              isTaught={models && models.length > 0}
            />,
          )}
      </div>
    </a>
  )
}

/** Each product with its picture, its stations, today's first-pass yield and its last test result. */
export function ProductList({ products, ...props }: ListProps) {
  const stations = useResource(apiURL('/v1/stations'))
  return (
    <>
      <ErrorText error={stations.error} />
      <div className="product-list">
        {products.map((product) => (
          <Tile
            key={product.name}
            {...props}
            product={product}
            stations={stations.value?.stations}
          />
        ))}
      </div>
    </>
  )
}
