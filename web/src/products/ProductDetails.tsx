import type { Verdict } from '../state/item.ts'
import { Mark } from '../ui/badges.tsx'
import { viewURL } from '../api/client.ts'
import type { Product } from '../wire.ts'
import { api } from './api.ts'
import { usePolled, useText } from '../ui/hooks.ts'
import { Learning } from './Learning.tsx'
import type { Created } from './NewProduct.tsx'
import { Caption, Preview } from './Preview.tsx'

interface Props {
  shown: boolean
  product: Product
  created?: Created
  who: string
  onChanged(): void
}

export function ProductView({ shown, product, created, who, onChanged }: Props) {
  const p = useText()
  const facts = [
    [p.activeVersion, product.model.version],
    [p.trainingImages, product.images],
    [p.recipes, product.recipes.join(', ')],
  ]
  return (
    <div className="sheet">
      <h1>{product.model.name}</h1>
      {created?.notes.map((note) => (
        <p key={note} className="hint">
          {note}
        </p>
      ))}
      <div className="columns">
        <div className="main">
          <section className="card">
            <h2>{p.model}</h2>
            <dl>
              {facts.map(([term, value]) => (
                <div key={term}>
                  <dt>{term}</dt>
                  <dd>{value}</dd>
                </div>
              ))}
            </dl>
          </section>
          <Learning product={product} who={who} onChanged={onChanged} />
        </div>
        {created && (
          <section className="card unlike">
            <h2>{p.unlike}</h2>
            <ul className="tiles">
              {created.images
                .toSorted((a, b) => b.screened.score - a.screened.score)
                .slice(0, 6)
                .map((image) => (
                  <li key={image.sample.id}>
                    <Preview {...image} />
                    <Caption {...image} />
                    {!image.screened.learned && <span className="dim">{p.leftOut}</span>}
                  </li>
                ))}
            </ul>
            <p className="dim">{p.unlikeHow}</p>
          </section>
        )}
        {shown && <Verdicts recipe={product.recipes[0]} />}
      </div>
    </div>
  )
}

/** What the model said of the latest frames, whatever operators decided afterwards. */
function Verdicts({ recipe }: { recipe: string }) {
  const p = useText(),
    { value: results } = usePolled(() => api.results({ recipe, page_size: '6' }), 1000, recipe)
  return (
    <section className="card verdicts">
      <h2>{p.live}</h2>
      {results?.length === 0 && <p className="dim">{p.noFrames(recipe)}</p>}
      <ul className="tiles">
        {results?.map((r) => {
          const j = r.judgements.at(0)
          return (
            <li key={r.id} title={j?.detail}>
              {r.image?.state === 'IMAGE_STATE_KEPT' ? (
                <img src={viewURL(r.id, 320)} alt="" />
              ) : (
                <i />
              )}
              <span className="caption">
                <span>{r.frame?.serial}</span>
                <b>{j?.defects[0]?.score.toFixed(2)}</b>
              </span>
              <span className="caption">
                <Mark verdict={(j?.verdict.replace('VERDICT_', '') ?? 'UNDETERMINED') as Verdict} />
                <span className="dim">{j?.model?.version && `v${j.model.version}`}</span>
              </span>
            </li>
          )
        })}
      </ul>
    </section>
  )
}
