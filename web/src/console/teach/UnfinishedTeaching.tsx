import { useEffect, useState } from 'react'
import { useApp } from '../../app/context.ts'
import { ownerOf } from '../../auth/api.ts'
import { Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { forget, unfinishedProducts } from './storage.ts'

/** Offers to go on with each new product that this user has begun to teach in this browser. */
export function UnfinishedTeaching({ onContinue }: { onContinue(name: string): void }) {
  const user = ownerOf(useApp().operator)
  const text = useTexts(texts)
  const [names, setNames] = useState<string[]>([])
  const list = () => void unfinishedProducts(user).then(setNames, () => setNames([]))
  useEffect(list, [user])
  return names.map((name) => (
    <Note key={name} tone="neutral">
      <div className="button-row" role="group" aria-label={name}>
        <p className="grow">{text.unfinished(name)}</p>
        <button
          type="button"
          className="button-secondary"
          onClick={() => void forget([user, name, '']).then(list, list)}
        >
          {text.discard}
        </button>
        <button type="button" className="button-secondary" onClick={() => onContinue(name)}>
          {text.resume}
        </button>
      </div>
    </Note>
  ))
}
