import { previewURL } from '../../../api/images.ts'
import { useApp } from '../../../app/context.ts'
import { parseVerdict } from '../../../state/item.ts'
import { VerdictBadge } from '../../../ui/badges.tsx'
import { usePolled } from '../../../ui/hooks.ts'
import type { ListProductsResponse, Product } from '../../../wire.gen.ts'
import { Card, Loaded } from '../../ui/layout.tsx'
import type { Resource } from '../../ui/useResource.ts'
import { api } from './api.ts'
import { texts } from './i18n/index.ts'
import { Learning } from './Learning.tsx'
import { LineRates } from './Rates.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import './style.css'

interface Props {
  recipe: string
  /** The taught models of the plant. Only an engineer for all lines may read them. */
  taught?: Resource<ListProductsResponse>
}

export function LearningTab({ recipe, taught }: Props) {
  const text = useTexts(texts)
  return (
    <div className="columns">
      <div className="main">
        {taught ? (
          <Loaded from={taught}>
            {({ products }) => {
              const own = products.filter(({ recipes }) => recipes.includes(recipe))
              if (own.length === 0) return <p className="muted">{text.nothingTaught}</p>
              return (
                <>
                  {own.map((product) => (
                    <TaughtModel
                      key={product.model.name}
                      product={product}
                      onChanged={taught.reload}
                    />
                  ))}
                  <LineRates model={own[0].model} />
                </>
              )
            }}
          </Loaded>
        ) : (
          <p className="muted">{text.onlyEngineers}</p>
        )}
      </div>
      <LatestVerdicts recipe={recipe} />
    </div>
  )
}

function TaughtModel({ product, onChanged }: { product: Product; onChanged(): void }) {
  const { operator } = useApp()
  const text = useTexts(texts)
  const facts = [
    [text.activeVersion, product.model.version],
    [text.trainingImages, product.images],
    [text.recipes, product.recipes.join(', ')],
  ]
  return (
    <>
      <Card title={`${text.model} ${product.model.name}`}>
        <dl>
          {facts.map(([term, value]) => (
            <div key={term}>
              <dt>{term}</dt>
              <dd>{value}</dd>
            </div>
          ))}
        </dl>
      </Card>
      <Learning product={product} operator={operator} onChanged={onChanged} />
    </>
  )
}

/** The model's verdicts on the latest frames, whatever operators decided afterwards. */
function LatestVerdicts({ recipe }: { recipe: string }) {
  const text = useTexts(texts)
  const { value: results } = usePolled(() => api.results({ recipe, page_size: 6 }), 1000, recipe)
  return (
    <section className="card verdicts">
      <h2>{text.latestVerdicts}</h2>
      {results?.length === 0 && <p className="muted">{text.noFrames(recipe)}</p>}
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
