import { useState } from 'react'
import { useApp } from '../../app/context.ts'
import { useRequest } from '../../ui/hooks.ts'
import type { CameraActionRequest } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { changeTimeout } from './api.ts'
import { texts } from './i18n/index.ts'

export interface Change {
  kind: 'add' | 'change' | 'trigger' | 'remove'
  /** Makes the call, with the fields that every change has. */
  send(common: CameraActionRequest, timeout: number): Promise<unknown>
  onDone?(): void
}

/**
 * Makes changes of cameras. In production each one first says what it costs, and asks for a reason.
 * Place the dialog outside any form.
 */
export function useChange(setup: boolean) {
  const { operator } = useApp()
  const text = useTexts(texts)
  const [asked, setAsked] = useState<Change>()
  const { busy, error, run } = useRequest()

  const send = async (change: Change, reason = '') => {
    await change.send({ by: operator, reason, inProduction: !setup }, changeTimeout)
    change.onDone?.()
  }
  const dialog = asked && (
    <FormDialog
      title={text.confirm[asked.kind]}
      submit={text.action[asked.kind]}
      withReason={!setup}
      onSubmit={(reason) => send(asked, reason)}
      onClose={() => setAsked(undefined)}
    >
      {setup ? (
        <p>{text.removal}</p>
      ) : (
        <Note tone="warning">
          <b>{text.inProduction}</b> {text.risk[asked.kind]} {text.preferSetup}
        </Note>
      )}
    </FormDialog>
  )
  const start = (change: Change) =>
    setup && change.kind !== 'remove' ? run(() => send(change)) : setAsked(change)
  return { start, busy, error, dialog }
}
