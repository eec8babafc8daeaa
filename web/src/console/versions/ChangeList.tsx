import { Minus, Pencil, Plus } from 'lucide-react'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import './style.css'
import { describeChanges, type Version } from './words.ts'

const icons = { adds: Plus, removes: Minus, edits: Pencil }

/** What differs between two versions of a recipe, in words. */
export function ChangeList({ before, after }: { before: Version; after: Version }) {
  const { words, compare } = useTexts(texts)
  const changes = describeChanges(before, after, words)
  if (changes.length === 0) return <p className="muted">{words.none}</p>
  return (
    <ul className="change-list" aria-label={compare.title}>
      {changes.map(({ kind, text }, i) => {
        const Icon = icons[kind]
        return (
          <li key={i} className={kind}>
            <Icon size={15} aria-hidden />
            {text}
          </li>
        )
      })}
    </ul>
  )
}
