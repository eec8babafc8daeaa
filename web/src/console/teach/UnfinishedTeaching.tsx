import { call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { ownerOf } from '../../auth/api.ts'
import { useRequest } from '../../ui/hooks.ts'
import { forgetImages } from '../collection/additions.ts'
import { readItems, removeItems } from '../collection/items.ts'
import { ErrorText, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { beforeRelease, removeAttempts } from './api.ts'
import { texts } from './i18n/index.ts'
import { restore, save, unfinishedProducts, type Owner } from './storage.ts'

interface Props {
  /** The names of the products that exist. */
  taken: string[]
  onContinue(name: string): void
}

/** Offers to go on with each new product that this user has begun to teach in this browser. */
export function UnfinishedTeaching({ taken, onContinue }: Props) {
  const { operator } = useApp()
  const user = ownerOf(operator)
  const request = useRequest()
  const text = useTexts(texts)
  const names = unfinishedProducts(user).filter((it) => !taken.includes(it))
  const discard = (name: string) =>
    request.run(async () => {
      const owner: Owner = [user, name, '']
      // If somebody has released a product of this name in the meantime, the images may be its own.
      const { recipes } = await call('GET /v1/recipes')
      if (!recipes.some(({ ref }) => ref?.name === name)) {
        const ids = (await readItems(name)).map(({ id }) => id)
        const own = ids.filter((id) => restore(owner)?.own.includes(id))
        await removeItems(name, own, operator, beforeRelease)
        forgetImages(name)
        await removeAttempts(name, operator)
      }
      save(owner)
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
