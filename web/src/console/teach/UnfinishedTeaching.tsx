import { useEffect, useState } from 'react'
import { call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { ownerOf } from '../../auth/api.ts'
import { useRequest } from '../../ui/hooks.ts'
import { ErrorText, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { removeAttempts } from './api.ts'
import { texts } from './i18n/index.ts'
import { removeItems } from './teachingImages.ts'
import { forget, ownItems, unfinishedProducts } from './storage.ts'

/** Offers to go on with each new product that this user has begun to teach in this browser. */
export function UnfinishedTeaching({ onContinue }: { onContinue(name: string): void }) {
  const { operator } = useApp()
  const user = ownerOf(operator)
  const request = useRequest()
  const text = useTexts(texts)
  const [names, setNames] = useState<string[]>([])
  const list = () => void unfinishedProducts(user).then(setNames, () => setNames([]))
  useEffect(list, [user])
  const discard = (name: string) =>
    request.run(async () => {
      // If somebody has released a product of this name in the meantime, the images may be its own.
      const { recipes } = await call('GET /v1/recipes')
      if (!recipes.some(({ ref }) => ref?.name === name)) {
        await removeItems({ name, by: operator }, await ownItems([user, name, '']))
        await removeAttempts(name, operator)
      }
      await forget([user, name, ''])
      list()
    })
  return names.map((name) => (
    <Note key={name} tone="neutral">
      <div className="button-row" role="group" aria-label={name}>
        <p className="grow">{text.unfinished(name)}</p>
        <button type="button" className="button-secondary" onClick={() => discard(name)}>
          {text.discard}
        </button>
        <button type="button" className="button-secondary" onClick={() => onContinue(name)}>
          {text.resume}
        </button>
      </div>
      <ErrorText error={request.error} />
    </Note>
  ))
}
