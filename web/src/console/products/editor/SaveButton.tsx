import { createContext, useContext, useMemo, useState } from 'react'
import { gateErrorOf } from '../../../api/http.ts'
import { longCall } from '../../../api/routes.ts'
import { useApp } from '../../../app/context.ts'
import { ProblemText } from '../../../problems/ProblemText.tsx'
import type { Changed } from '../../../problems/Warnings.tsx'
import { Dialog } from '../../../ui/Dialog.tsx'
import { useRequest, type Work } from '../../../ui/hooks.ts'
import { FormDialog } from '../../ui/FormDialog.tsx'
import { ErrorText, Note } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { ChangeList } from '../../versions/ChangeList.tsx'
import type { Version } from '../../versions/words.ts'
import { texts } from '../i18n/index.ts'
import { toEdited, toForm } from '../try/api.ts'
import { useAnswer } from '../try/useAnswer.ts'
import { useEditing } from './context.ts'

/** What saving needs from the product's page. */
export interface Saving {
  isNew: boolean
  active?: Version
  /** Each as NAME@VERSION. */
  activeModels: string[]
  /** The reason of the draft that is being edited. */
  reason?: string
  /** Called with true when a release begins, and with false if it fails. */
  setReleasing(isReleasing: boolean): void
  /** The change stays a draft, because the engineer chose that or because the gate refused it. */
  onKept(draft: string, refused: boolean): void
  onReleased(released: Changed): void
}

export const SavingContext = createContext<Saving | null>(null)

function useSave() {
  const { operator: by } = useApp()
  const { edit } = useEditing()
  const saving = useContext(SavingContext)!
  const [waiting, setWaiting] = useState(false)
  const save = async (reason: string, { signal }: Work) => {
    const { models, ...change } = toEdited(edit)
    const request = { recipes: [{ ...change, base: edit.base }], models, by, reason }
    const { draft } = await longCall('POST /v1/drafts', {
      body: toForm(request, edit.templates),
      signal,
    })
    return draft.id
  }
  const keep = async (reason: string, work: Work) => {
    saving.onKept(await save(reason, work), false)
  }
  const release = async (reason: string, work: Work) => {
    saving.setReleasing(true)
    const id = await save(reason, work).catch((error) => {
      saving.setReleasing(false)
      throw error
    })
    setWaiting(true)
    try {
      const released = await longCall('POST /v1/drafts/{id}/release', {
        path: { id },
        body: { by, reason },
        signal: work.signal,
      })
      saving.onReleased(released)
    } catch (error) {
      saving.setReleasing(false)
      if (!gateErrorOf(error)) throw error
      saving.onKept(id, true)
    } finally {
      setWaiting(false)
    }
  }
  return { keep, release, waiting }
}

/** A new product replaces no version, so it has no change to confirm and needs no reason. */
export function SaveButton({ canSave }: { canSave: boolean }) {
  const text = useTexts(texts).save
  const { isNew, reason = text.firstReason } = useContext(SavingContext)!
  const { release } = useSave()
  const { busy, error, run, cancel } = useRequest()
  const [open, setOpen] = useState(false)
  const press = () => (isNew ? run((work) => release(reason, work)) : setOpen(true))
  return (
    <>
      <button className="button-primary" disabled={!canSave || busy} onClick={press}>
        {isNew ? text.create : text.action}
      </button>
      {open && <SaveDialog onClose={() => setOpen(false)} />}
      {/* The dialog is modal, because an edit that is made meanwhile would be lost. */}
      {busy && (
        <Dialog title={text.create} persistent onClose={cancel}>
          <p role="status">{text.waiting}</p>
        </Dialog>
      )}
      <ErrorText error={error} />
    </>
  )
}

/** Shows the change in words, and asks for one reason that serves both the draft and its release. */
function SaveDialog({ onClose }: { onClose(): void }) {
  const text = useTexts(texts).save
  const { name, edit, outdated } = useEditing()
  const { active, activeModels, reason } = useContext(SavingContext)!
  const { keep, release, waiting } = useSave()
  const checkCameras = (signal: AbortSignal) =>
    longCall('POST /v1/recipes/check', {
      body: toForm({ edited: toEdited(edit), checkCameras: true }, edit.templates),
      signal,
    })
  // If this request fails, the gate still names the cameras before anything is released.
  const check = useAnswer(useMemo(() => checkCameras, [edit]))
  const stopped = check.value?.stoppedCameras ?? []

  const modelOf = (label: string) => label.split('@')[0]
  const models = activeModels.map(
    (old) => edit.models.find((it) => modelOf(it) === modelOf(old)) ?? old,
  )
  return (
    <FormDialog
      title={text.title(name)}
      submit={text.release}
      withReason
      product={name}
      reason={reason}
      alternative={{ submit: text.keep, onSubmit: keep }}
      onSubmit={release}
      onClose={onClose}
    >
      <ChangeList
        before={{ yaml: '', templates: [], ...active, models: activeModels.join(', ') }}
        after={{ ...edit, models: models.join(', ') }}
      />
      {outdated.length > 0 && <Note tone="warning">{text.outdated(outdated.join(', '))}</Note>}
      {stopped.length > 0 && (
        <Note tone="warning">
          <ProblemText
            problem={{ code: 'GATE_NEEDS_KNOWN_PART', params: { cameras: stopped.join(', ') } }}
          />
        </Note>
      )}
      <p className="muted" role="status">
        {waiting ? text.waiting : text.releaseHint}
      </p>
    </FormDialog>
  )
}
