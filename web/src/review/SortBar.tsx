import { useState } from 'react'
import { classExampleURL } from '../api/images.ts'
import { useApp } from '../app/context.ts'
import type { Texts } from '../i18n/index.ts'
import { passingClassKeys, type Command } from '../keyboard/commands.ts'
import type { CalledDefect, ReviewItem } from '../state/item.ts'
import type { SortChoices } from '../state/sortChoices.ts'
import { VerdictBadge } from '../ui/badges.tsx'
import { QueuedImage } from '../ui/QueuedImage.tsx'
import { classKeyCount } from './ClassBar.tsx'

/** Device pixels. */
const exampleWidth = 192

interface Props {
  item: ReviewItem
  defect: CalledDefect
  choices: SortChoices
  onCommand(command: Command, at: number): void
}

/** Why the classifier was unsure. It is empty for a clear answer, and for a reason that this page does not know. */
function explainDoubt(reason: string, nearest: string, t: Texts): string {
  const reasons: Record<string, (nearest: string) => string> = t.unsureReasons
  return Object.hasOwn(reasons, reason) ? reasons[reason](nearest) : ''
}

/** Gives a classifier's region its class, with one key or one tap. The likeliest classes come first. */
export function SortBar({ item, defect, choices, onCommand }: Props) {
  const { t } = useApp()
  const { likeliest = [], unsure = '' } = defect.classEvidence ?? {}
  const rankOf = (number: number) =>
    likeliest.includes(number) ? likeliest.indexOf(number) : likeliest.length
  const cards = [
    ...choices.passing.map((it, i) => ({
      ...it,
      passes: true,
      shortcut: passingClassKeys.at(i),
      command: { type: 'choosePassingClass', number: i + 1 } as const,
    })),
    ...choices.failing.map((it, i) => ({
      ...it,
      passes: false,
      shortcut: i < classKeyCount ? String(i + 1) : undefined,
      command: { type: 'chooseClass', number: i + 1 } as const,
    })),
  ].toSorted((a, b) => rankOf(a.number) - rankOf(b.number))
  const nearest = cards.find((it) => it.number === likeliest[0])?.name ?? ''
  return (
    <div className="sort-bar" role="group" aria-label={t.whichClass}>
      <p>
        <b>{t.whichClass}</b> <span>{explainDoubt(unsure, nearest, t)}</span>
      </p>
      <div className="sort-cards">
        {cards.map(({ name, number, passes, shortcut, command }) => (
          <button
            key={`${item.id} ${defect.tool} ${number}`}
            className="sort-card"
            onClick={(event) => onCommand(command, event.timeStamp)}
          >
            <Example url={classExampleURL(item.id, defect.tool, number, exampleWidth)} />
            <span>
              <b>
                {shortcut && <kbd>{shortcut}</kbd>} {name}
              </b>
              <VerdictBadge verdict={passes ? 'PASS' : 'FAIL'}>
                {passes ? t.classPasses : t.classFails}
              </VerdictBadge>
              {likeliest.includes(number) && (
                <span className="muted">
                  {number === likeliest[0] ? t.likeliest : t.alsoLikely}
                </span>
              )}
            </span>
          </button>
        ))}
      </div>
      <button
        className="sort-card"
        onClick={(event) => onCommand({ type: 'noClass' }, event.timeStamp)}
      >
        <span>
          <b>
            <kbd>V</kbd> {t.noneOfThese}
          </b>
          <VerdictBadge verdict="FAIL">{t.classFails}</VerdictBadge>
        </span>
      </button>
    </div>
  )
}

/** A class has no example if its model version has been removed. */
function Example({ url }: { url: string }) {
  const [failed, setFailed] = useState(false)
  if (failed) return null
  return <QueuedImage lazy src={url} alt="" onError={() => setFailed(true)} />
}
