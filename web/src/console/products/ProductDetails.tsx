import { previewURL } from '../../api/images.ts'
import { useApp } from '../../app/context.ts'
import { parseVerdict } from '../../state/item.ts'
import { VerdictBadge } from '../../ui/badges.tsx'
import { usePolled } from '../../ui/hooks.ts'
import type { Product } from '../../wire.gen.ts'
import { api } from './api.ts'
import { Learning } from './Learning.tsx'
import { LineRates } from './Rates.tsx'

interface Props {
  shown: boolean
  product: Product
  operator: string
  onChanged(): void
}

export function ProductDetails({ shown, product, operator, onChanged }: Props) {
  const { t } = useApp()
  const facts = [
    [t.products.activeVersion, product.model.version],
    [t.products.trainingImages, product.images],
    [t.products.recipes, product.recipes.join(', ')],
  ]
  return (
    <div className="sheet">
      <h1>{product.model.name}</h1>
      <div className="columns">
        <div className="main">
          <section className="card">
            <h2>{t.products.model}</h2>
            <dl>
              {facts.map(([term, value]) => (
                <div key={term}>
                  <dt>{term}</dt>
                  <dd>{value}</dd>
                </div>
              ))}
            </dl>
          </section>
          <Learning product={product} operator={operator} onChanged={onChanged} />
          {shown && <LineRates model={product.model} />}
        </div>
        {shown && <LatestVerdicts recipe={product.recipes[0]} />}
      </div>
    </div>
  )
}

/** The model's verdicts on the latest frames, whatever operators decided afterwards. */
function LatestVerdicts({ recipe }: { recipe: string }) {
  const { t } = useApp()
  const { value: results } = usePolled(() => api.results({ recipe, page_size: '6' }), 1000, recipe)
  return (
    <section className="card verdicts">
      <h2>{t.products.latestVerdicts}</h2>
      {results?.length === 0 && <p className="muted">{t.products.noFrames(recipe)}</p>}
      <ul className="tiles">
        {results?.map((result) => {
          const judgement = result.judgements.at(0)
          return (
            <li key={result.id} title={judgement?.detail}>
              {result.image?.state === 'IMAGE_STATE_KEPT' ? (
                <img src={previewURL(result.id, 320)} alt="" />
              ) : (
                <i />
              )}
              <span className="caption">
                <span>{result.frame?.serial}</span>
                <b>{judgement?.defects[0]?.score.toFixed(2)}</b>
              </span>
              <span className="caption">
                <VerdictBadge verdict={parseVerdict(judgement?.verdict ?? '')} />
                <span className="muted">
                  {judgement?.model?.version && `v${judgement.model.version}`}
                </span>
              </span>
            </li>
          )
        })}
      </ul>
    </section>
  )
}
