import type { ReactNode } from 'react'
import { Fold } from '../../ui/Fold.tsx'
import type { TeachingComparison, VersionScore } from '../../wire.gen.ts'
import { Note } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { useShownSet } from './context.ts'
import { texts } from './i18n/index.ts'
import { ImageGrid } from './ImageGrid.tsx'

interface NamedProps {
  ids: string[]
  label: string
  children: ReactNode
}

/** Shows the images with the given ids below a sentence that says what is wrong with them. */
export function NamedImages({ ids, label, children }: NamedProps) {
  const { entries } = useShownSet()
  if (ids.length === 0) return null
  return (
    <>
      <Note tone="warning">{children}</Note>
      <ImageGrid
        label={label}
        entries={entries.filter(({ item }) => ids.includes(item.id))}
        pageSize={20}
      />
    </>
  )
}

/** Compares a newly taught model with the active one, on parts that neither has learned. */
export function Comparison({ comparison }: { comparison: TeachingComparison }) {
  const text = useTexts(texts).comparison
  const { active, candidate, newGood, newBad, lineParts, inReview, lost } = comparison
  const all: [string, number, (it: VersionScore) => string][] = [
    [text.falseCalls, newGood, (it) => text.outOf(it.falseCalls, newGood)],
    [
      comparison.ofObjects ? text.missedObjects : text.missed,
      newBad,
      (it) => text.outOf(it.missed, newBad),
    ],
    [text.callRate, lineParts, (it) => (it.parts ? `${Math.round(100 * it.callRate)} %` : '–')],
  ]
  const rows = all.filter(([, basis]) => basis > 0)
  const missed = comparison.missedHeldOut.filter((id) => !lost.includes(id))
  return (
    <>
      {rows.length > 0 && (
        <Table
          label={text.title}
          rows={rows}
          keyOf={([name]) => name}
          empty=""
          columns={[
            { title: text.title, cell: ([name]) => name },
            { title: text.active, kind: 'number', cell: ([, , show]) => show(active) },
            { title: text.candidate, kind: 'number', cell: ([, , show]) => show(candidate) },
          ]}
        />
      )}
      <NamedImages ids={lost} label={text.lostImages}>
        {text.lost(lost.length)}
      </NamedImages>
      <NamedImages ids={missed} label={text.missedImages}>
        {text.missedHeldOut(missed.length)}
      </NamedImages>
      {inReview > 0 && <Note tone="neutral">{text.inReview(inReview)}</Note>}
      {lineParts > 0 && active.parts > 0 && candidate.callRate < active.callRate && (
        <Note tone="neutral">{text.callsFewer}</Note>
      )}
      {rows.length > 0 && (
        <Fold title={text.about}>
          <p>{text.heldOut}</p>
          <p>{text.reviewShare(Number((100 * comparison.reviewShare).toFixed(1)), lineParts)}</p>
        </Fold>
      )}
    </>
  )
}
