import { useState } from 'react'
import { previewURL, templateURL } from '../api/images.ts'
import { useApp } from '../app/context.ts'
import type { LineData } from './api.ts'
import { formatCount, groupByImage, imagesLink } from './format.ts'
import { useClassLabel } from './useClassLabel.ts'
import type { StatsGroup } from '../wire.gen.ts'

/** Each outcome with the decision filter that lists it. */
const outcomes = [
  ['real', 'real'],
  ['falseCalls', 'false_call'],
  ['undecided', 'undecided'],
  ['missed', 'escape'],
] as const

const defectCount = (group: StatsGroup) => group.called + group.defects.missed

export function Pareto({ data }: { data: LineData }) {
  const { t } = useApp()
  const name = useClassLabel(data.recipes)
  const max = Math.max(...data.classes.map(defectCount))
  return (
    <section className="line-card">
      <h2>{t.statistics.pareto}</h2>
      {!data.classes.length ? (
        <p className="muted">{t.statistics.noDefects}</p>
      ) : (
        <table className="line-pareto">
          <thead>
            <tr>
              <td />
              <td />
              {outcomes.map(([outcome]) => (
                <th key={outcome} scope="col">
                  <i className={`line-${outcome}`} />
                  <span>{t.statistics[outcome]}</span>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {data.classes.map((group) => (
              <tr key={`${group.class} ${group.code}`}>
                <th scope="row">
                  <a
                    href={imagesLink(data, {
                      class: group.class,
                      decision: group.called ? '' : 'escape',
                    })}
                  >{`${name(group.class)} ${group.code ?? ''}`}</a>
                </th>
                <td>
                  <div>
                    {outcomes.map(
                      ([outcome]) =>
                        group.defects[outcome] > 0 && (
                          <i
                            key={outcome}
                            className={`line-${outcome}`}
                            style={{ width: `${(100 * group.defects[outcome]) / max}%` }}
                          />
                        ),
                    )}
                  </div>
                </td>
                {outcomes.map(([outcome, decision]) => (
                  <td key={outcome}>
                    {group.defects[outcome] ? (
                      <a href={imagesLink(data, { class: group.class, decision })}>
                        {formatCount(group.defects[outcome])}
                      </a>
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

/** The template that a location is on, else a recent image of the same kind. */
function backgroundURL(data: LineData, group: StatsGroup): string | undefined {
  const key = group.reference ?? group.view ?? ''
  const recipe = data.recipes.find((r) => r.ref.name === group.recipe)

  if (recipe?.references.includes(key)) return `${templateURL(recipe.ref, key)}/view?width=512`
  const similar = data.stations
    .find((s) => s.name === group.station)
    ?.frames.find(
      ({ frame, image }) =>
        image?.state === 'IMAGE_STATE_KEPT' &&
        frame?.recipe === group.recipe &&
        frame?.view === (group.view ?? ''),
    )
  return similar && previewURL(similar.id, 512)
}

export function DefectMap({ data }: { data: LineData }) {
  const { t } = useApp()
  const name = useClassLabel(data.recipes)
  const [chosen, choose] = useState('')
  const all = groupByImage(data.locations)
  if (!all.length) {
    return (
      <section className="line-card">
        <h2>{t.statistics.map}</h2>
        <p className="muted">{t.statistics.noDefects}</p>
      </section>
    )
  }
  const [shown, groups] = all.find(([image]) => image === chosen) ?? all[0]
  const src = backgroundURL(data, groups[0])
  const spots = groups.map((group) => {
    const { x1, y1, x2, y2 } = group.area!
    const { station, recipe, view, reference } = group
    const area = [x1, y1, x2, y2].join()
    return {
      title: `${formatCount(defectCount(group))} × ${name(group.class)}`,
      detail:
        `x ${Math.round(50 * (x1 + x2))} %, y ${Math.round(50 * (y1 + y2))} % · ` +
        outcomes
          .filter(([outcome]) => group.defects[outcome])
          .map(([outcome]) => `${formatCount(group.defects[outcome])} ${t.statistics[outcome]}`)
          .join(', '),
      link: imagesLink(data, {
        station,
        recipe,
        view,
        reference,
        class: group.class,
        area,
        decision: group.called ? '' : 'escape',
      }),
      outcome:
        (['real', 'missed', 'undecided'] as const).find((outcome) => group.defects[outcome]) ??
        'falseCalls',
      style: {
        left: `${50 * (x1 + x2)}%`,
        top: `${50 * (y1 + y2)}%`,
        width: 8 + 16 * Math.sqrt(defectCount(group) / Math.max(5, defectCount(groups[0]))),
      },
    }
  })
  return (
    <section className="line-card">
      <div className="line-row">
        <h2>{t.statistics.map}</h2>
        <select
          aria-label={t.statistics.image}
          value={shown}
          onChange={(event) => choose(event.target.value)}
        >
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
      <div className="line-map">
        <div>
          {src && <img alt="" src={src} />}
          {spots.map((s) => (
            <a
              key={s.link}
              className={`line-${s.outcome}`}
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
                <small className="muted">{s.detail}</small>
              </a>
            </li>
          ))}
        </ul>
      </div>
    </section>
  )
}
