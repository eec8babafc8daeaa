import type { ClassExample, ClassReport, TeachCollectionResponse } from '../../../../../wire.gen.ts'
import { InstallAddon } from '../../../../addons/Addon.tsx'
import { Note } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { advisedExamples } from './classes.ts'
import { texts } from './i18n/index.ts'
import './style.css'

type OnOpen = (examples: ClassExample[], title: string) => void

/** A warning names at most this many regions, because a tray can have hundreds. */
const maxRegions = 6

/** Leaves out the English warnings that ClassResult shows in the user's language. */
export const otherNotes = (notes: string[]) => notes.filter((note) => !note.startsWith('Warning:'))

/** How a newly taught classifier did in cross-validation. `onOpen` gets the examples of a cell of the matrix. */
export function ClassResult({
  taught,
  onOpen,
}: {
  taught: TeachCollectionResponse
  onOpen: OnOpen
}) {
  const text = useTexts(texts)
  const report = taught.classes!
  const right = report.examples.filter((it) => it.answer === it.label).length
  const unsure = report.examples.filter((it) => !it.answer).length
  return (
    <section className="sort-result" aria-label={text.result}>
      {report.backgroundDiffers.length > 0 && (
        <Note tone="warning">{text.backgroundDiffers(report.backgroundDiffers)}</Note>
      )}
      {report.unseen.map((it) => (
        <Note key={it.class} tone="warning">
          {text.unseen(it.class, it.regions.slice(0, maxRegions), it.regions.length - maxRegions)}
        </Note>
      ))}
      <p>
        <b>{text.counts(right, unsure, report.examples.length - right - unsure)}</b>{' '}
        <span className="muted">{text.heldOut}</span>
      </p>
      <p>{text.parts(report.classes.map((name, i) => [name, report.parts[i] ?? 0]))}</p>
      {report.confused.map(({ first, second }) => (
        <Note key={`${first}/${second}`} tone="warning">
          {text.confused(first, second)}
        </Note>
      ))}
      <ConfusionMatrix {...{ report, onOpen }} />
      <p className="muted">
        {report.parts.some((n) => n < advisedExamples) && `${text.fewParts(advisedExamples)} `}
        {text.addEmpty}
      </p>
      {taught.report?.fallback && (
        <Note tone="warning">
          <div className="button-row">
            <p className="grow">{text.lessAccurate}</p>
            <InstallAddon kind="backbone" />
          </div>
        </Note>
      )}
    </section>
  )
}

function ConfusionMatrix({ report, onOpen }: { report: ClassReport; onOpen: OnOpen }) {
  const text = useTexts(texts)
  const answers = [...report.classes, '']
  const cell = (label: string, answer: string) => {
    const examples = report.examples.filter((it) => it.label === label && it.answer === answer)
    const title = `${label} → ${answer || text.unsure}`
    const mistake = answer ? 'wrong' : 'unsure'
    return (
      examples.length > 0 && (
        <button
          data-outcome={label === answer ? 'right' : mistake}
          aria-label={`${title}: ${examples.length}`}
          onClick={() => onOpen(examples, title)}
        >
          {examples.length}
        </button>
      )
    )
  }
  return (
    <div className="sort-matrix">
      <table aria-label={text.matrix}>
        <thead>
          <tr>
            <th scope="col">{text.axes}</th>
            {answers.map((answer) => (
              <th key={answer} scope="col">
                {answer || text.unsure}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {report.classes.map((label) => (
            <tr key={label}>
              <th scope="row">{label}</th>
              {answers.map((answer) => (
                <td key={answer}>{cell(label, answer)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}
