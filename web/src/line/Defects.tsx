import { useState } from 'react'
import { previewURL, templatePreviewURL } from '../api/images.ts'
import { useApp } from '../app/context.ts'
import { kindOf } from '../state/kind.ts'
import type { LineData } from './api.ts'
import { formatCount, groupByImage, hasOwnPlace, imagesLink, imageTitle } from './format.ts'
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

type ParetoData = Pick<LineData, 'classes' | 'recipes' | 'filter'>

export function Pareto({ data }: { data: ParetoData }) {
  const { t } = useApp()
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
              <ParetoRow
                key={`${kindOf(group)} ${group.code}`}
                data={data}
                group={group}
                max={max}
              />
            ))}
          </tbody>
        </table>
      )}
    </section>
  )
}

/** One class: a stacked bar of its outcomes, and their counts. max is the count of the longest bar. */
function ParetoRow({ data, group, max }: { data: ParetoData; group: StatsGroup; max: number }) {
  const classLabel = useClassLabel(data.recipes)
  const linkTo = (decision: string) => imagesLink(data, { class: kindOf(group), decision })
  const segments = outcomes.filter(([outcome]) => group.defects[outcome] > 0)
  return (
    <tr>
      <th scope="row">
        <a
          href={linkTo(group.called ? '' : 'escape')}
        >{`${classLabel(kindOf(group))} ${group.code ?? ''}`}</a>
      </th>
      <td>
        <div>
          {segments.map(([outcome]) => (
            <i
              key={outcome}
              className={`line-${outcome}`}
              style={{ width: `${(100 * group.defects[outcome]) / max}%` }}
            />
          ))}
        </div>
      </td>
      {outcomes.map(([outcome, decision]) => {
        const count = group.defects[outcome]
        return (
          <td key={outcome}>{count ? <a href={linkTo(decision)}>{formatCount(count)}</a> : '0'}</td>
        )
      })}
    </tr>
  )
}

/** The template that a location is on, else a recent image of the same kind. */
function backgroundURL(data: LineData, group: StatsGroup): string | undefined {
  const key = group.reference ?? group.view ?? ''
  const recipe = data.recipes.find((candidate) => candidate.ref.name === group.recipe)

  if (recipe?.references.includes(key)) return templatePreviewURL(recipe.ref, key, 512)
  const similar = data.stations
    .find((station) => station.name === group.station)
    ?.frames.find(
      ({ frame, image }) =>
        image?.state === 'IMAGE_STATE_KEPT' &&
        frame?.recipe === group.recipe &&
        frame?.view === (group.view ?? ''),
    )
  return similar && previewURL(similar.id, 512)
}

/** Fewer defects form no pattern. */
const minMapped = 5

export function DefectMap({ data }: { data: LineData }) {
  const { t } = useApp()
  const [selectedImage, setSelectedImage] = useState('')
  const recipeOf = ({ recipe }: StatsGroup) => data.recipes.find(({ ref }) => ref.name === recipe)
  const locations = data.locations.filter((it) => hasOwnPlace(it.class ?? '', recipeOf(it)))
  const locationsByImage = groupByImage(locations)
  const [shown, groups] =
    locationsByImage.find(([image]) => image === selectedImage) ?? locationsByImage[0] ?? []
  // Another product may have another name for the same class.
  const name = useClassLabel(data.recipes.filter((it) => groups && it === recipeOf(groups[0])))
  if (!groups || locations.reduce((sum, it) => sum + defectCount(it), 0) < minMapped) return null
  const src = backgroundURL(data, groups[0])
  const images = locationsByImage.toSorted(([a], [b]) => a.localeCompare(b))
  const spots = groups.map((group) => {
    const { x1, y1, x2, y2 } = group.area!
    const { station, recipe, view, reference } = group
    const area = [x1, y1, x2, y2].join()
    return {
      title: `${formatCount(defectCount(group))} × ${name(group.class)}`,
      position: t.statistics.position(Math.round(50 * (x1 + x2)), Math.round(50 * (y1 + y2))),
      detail: outcomes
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
          onChange={(event) => setSelectedImage(event.target.value)}
        >
          {images.map(([image, [group]]) => (
            <option key={image} value={image}>
              {imageTitle(group, locations)}
            </option>
          ))}
        </select>
      </div>
      <div className="line-map">
        <div>
          {src && <img alt="" src={src} />}
          {spots.map((spot) => (
            <a
              key={spot.link}
              className={`line-${spot.outcome}`}
              style={spot.style}
              href={spot.link}
              title={`${spot.title}, ${spot.position}: ${spot.detail}`}
            />
          ))}
        </div>
        <ul>
          {spots.slice(0, 5).map((spot) => (
            <li key={spot.link}>
              <a href={spot.link} title={spot.detail}>
                <b>{spot.title}</b>
                <small className="muted">{spot.position}</small>
              </a>
            </li>
          ))}
        </ul>
      </div>
    </section>
  )
}
