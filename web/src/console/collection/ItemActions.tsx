import { useState } from 'react'
import { useRequest } from '../../ui/hooks.ts'
import type { TestItem } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { ErrorText } from '../ui/layout.tsx'
import { Button } from '../versions/parts.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { useShownSet } from './context.ts'
import { actions, filters, isNewFile, type ActionName } from './images.ts'
import { removeItems, updateItems } from './items.ts'
import { useReasonPrompt } from './useReasonPrompt.tsx'

interface Props {
  items: TestItem[]
  /** The actions to offer. By default, these are all that apply. */
  only?: ActionName[]
  /** The images were chosen in a grid, where their marks may not be in sight. */
  inBulk?: boolean
  /** The label good also makes the images ones for teaching, as confirming collected images does. */
  teachesGood?: boolean
  onDone?(action: ActionName): void
}

/** The buttons that change the label, the use or the boxes of one image or of many. */
export function ItemActions({ items, only, inBulk, teachesGood, onDone }: Props) {
  const text = useTexts(texts)
  const { name, isCollection, user, reload } = useShownSet()
  const request = useRequest()
  const prompt = useReasonPrompt()
  const [asked, setAsked] = useState<ActionName>()
  const affectedBy = (action: ActionName) => items.filter(actions[action].appliesTo)
  const needsReason = (action: ActionName) =>
    actions[action].weakensGate && affectedBy(action).some(filters.bad)
  const apply = async (action: ActionName, reason: string) => {
    const { change } = actions[action]
    const author = { by: user.by, reason }
    const affected = affectedBy(action)
    if (change) {
      const isTaught = (item: TestItem) =>
        isCollection && change.truth && (isNewFile(item) || (action === 'good' && teachesGood))
      const update = async (some: TestItem[], use = change.use) => {
        if (some.length === 0) return []
        const body = { ...author, ...change, use, inBulk: inBulk || affected.length > 1 }
        return (await updateItems(name, some, body)).leftOut
      }
      const leftOut = [
        ...(await update(affected.filter((it) => !isTaught(it)))),
        ...(await update(affected.filter(isTaught), 'IMAGE_USE_TEACHING')),
      ]
      if (leftOut.length > 0) throw new Error(text.leftOut(leftOut.join(', ')))
    } else {
      const ids = affected.map(({ id }) => id)
      await removeItems(name, ids, user.by, reason)
    }
  }
  const send = async (action: ActionName, reason: string) => {
    await apply(action, reason).finally(reload)
    onDone?.(action)
  }
  const attempt = (action: ActionName) => prompt.attempt((reason) => send(action, reason))
  const choose = (action: ActionName) => {
    if (action === 'remove' || needsReason(action)) setAsked(action)
    else request.run(() => attempt(action))
  }
  const offered = (only ?? (Object.keys(actions) as ActionName[])).filter(
    (it) => affectedBy(it).length > 0 && (isCollection || !actions[it].change?.use),
  )
  return (
    <>
      {offered.map((it) => (
        <Button key={it} confirms disabled={request.busy} onClick={() => choose(it)}>
          {text.actions[it]}
        </Button>
      ))}
      <ErrorText error={request.error} />
      {prompt.dialog}
      {asked && (
        <FormDialog
          title={text.actionTitle(text.actions[asked], affectedBy(asked).length)}
          submit={text.actions[asked]}
          withReason={needsReason(asked)}
          onSubmit={(reason) => (reason ? send(asked, reason) : attempt(asked))}
          onClose={() => setAsked(undefined)}
        >
          <p>{text.weakensGate}</p>
        </FormDialog>
      )}
    </>
  )
}
