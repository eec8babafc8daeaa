import { useState } from 'react'
import { viewURL } from '../api/client.ts'
import type { Group, LineData } from './api.ts'
import { byImage, count, images } from './format.ts'
import { useClassName, useText } from './text.ts'

/** Each outcome with the decision filter that lists it. */
const outcomes = [
  ['real', 'real'],
  ['falseCalls', 'false_call'],
  ['undecided', 'undecided'],
  ['missed', 'escape'],
] as const

const allDefects = (g: Group) => g.called + g.defects.missed

export function Pareto({ data }: { data: LineData }) {
  const l = useText(),
    name = useClassName(data.recipes),
    most = Math.max(...data.classes.map(allDefects))
  return (
    <section className="ln-card">
      <h2>{l.pareto}</h2>
      {!data.classes.length ? (
        <p className="dim">{l.noDefects}</p>
      ) : (
        <table className="ln-pareto">
          <thead>
            <tr>
              <td />
              <td />
              {outcomes.map(([o]) => (
                <th key={o} scope="col">
                  <i className={`ln-${o}`} />
                  <span>{l[o]}</span>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {data.classes.map((g) => (
              <tr key={`${g.class} ${g.code}`}>
                <th scope="row">
                  <a
                    href={images(data, { class: g.class, decision: g.called ? '' : 'escape' })}
                  >{`${name(g.class)} ${g.code ?? ''}`}</a>
                </th>
                <td>
                  <div>
                    {outcomes.map(
                      ([o]) =>
                        g.defects[o] > 0 && (
                          <i
                            key={o}
                            className={`ln-${o}`}
                            style={{ width: `${(100 * g.defects[o]) / most}%` }}
                          />
                        ),
                    )}
                  </div>
                </td>
                {outcomes.map(([o, decision]) => (
                  <td key={o}>
                    {g.defects[o] ? (
                      <a href={images(data, { class: g.class, decision })}>{count(g.defects[o])}</a>
                    ) : (
                      '0'
                    )}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  )
}

/** The template that a location lies on, else a recent image of the same kind. */
function background(data: LineData, g: Group): string | undefined {
  const key = g.reference ?? g.view ?? '',
    recipe = data.recipes.find((r) => r.ref.name === g.recipe),
    path = encodeURIComponent
  if (recipe?.references.includes(key))
    return `/v1/recipes/${path(recipe.ref.name)}/revisions/${recipe.ref.revision}/references/${path(key)}/view?width=512`
  const like = data.stations
    .find((s) => s.name === g.station)
    ?.frames.find(
      ({ frame, image }) =>
        image?.state === 'IMAGE_STATE_KEPT' &&
        frame?.recipe === g.recipe &&
        frame?.view === (g.view ?? ''),
    )
  return like && viewURL(like.id, 512)
}

export function DefectMap({ data }: { data: LineData }) {
  const l = useText(),
    name = useClassName(data.recipes),
    [chosen, choose] = useState('')
  const all = byImage(data.locations)
  if (!all.length)
    return (
      <section className="ln-card">
        <h2>{l.map}</h2>
        <p className="dim">{l.noDefects}</p>
      </section>
    )
  const [shown, groups] = all.find(([image]) => image === chosen) ?? all[0],
    src = background(data, groups[0])
  const spots = groups.map((g) => {
    const { x1, y1, x2, y2 } = g.area!,
      { station, recipe, view, reference } = g,
      area = [x1, y1, x2, y2].join()
    return {
      title: `${count(allDefects(g))} × ${name(g.class)}`,
      detail:
        `x ${Math.round(50 * (x1 + x2))} %, y ${Math.round(50 * (y1 + y2))} % · ` +
        outcomes
          .filter(([o]) => g.defects[o])
          .map(([o]) => `${count(g.defects[o])} ${l[o]}`)
          .join(', '),
      link: images(data, {
        station,
        recipe,
        view,
        reference,
        class: g.class,
        area,
        decision: g.called ? '' : 'escape',
      }),
      outcome: (['real', 'missed', 'undecided'] as const).find((o) => g.defects[o]) ?? 'falseCalls',
      style: {
        left: `${50 * (x1 + x2)}%`,
        top: `${50 * (y1 + y2)}%`,
        width: 8 + 16 * Math.sqrt(allDefects(g) / Math.max(5, allDefects(groups[0]))),
      },
    }
  })
  return (
    <section className="ln-card">
      <div className="ln-row">
        <h2>{l.map}</h2>
        <select aria-label={l.image} value={shown} onChange={(e) => choose(e.target.value)}>
          {all
            .map(([image]) => image)
            .sort()
            .map((image) => (
              <option key={image} value={image}>
                {image}
              </option>
            ))}
        </select>
      </div>
      <div className="ln-map">
        <div>
          {src && <img alt="" src={src} />}
          {spots.map((s) => (
            <a
              key={s.link}
              className={`ln-${s.outcome}`}
              style={s.style}
              href={s.link}
              title={`${s.title}: ${s.detail}`}
            />
          ))}
        </div>
        <ul>
          {spots.slice(0, 5).map((s) => (
            <li key={s.link}>
              <a href={s.link}>
                <b>{s.title}</b>
                <small className="dim">{s.detail}</small>
              </a>
            </li>
          ))}
        </ul>
      </div>
    </section>
  )
}
