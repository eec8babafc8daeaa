// What the gate says of an open draft, and the release.
import { useEffect, useState, type ReactNode } from 'react'
import { gateErrorOf } from '../../api/http.ts'
import { apiURL, longCall } from '../../api/routes.ts'
import { withoutKeys } from '../../problems/pageWords.ts'
import { ProblemText } from '../../problems/ProblemText.tsx'
import type { Changed } from '../../problems/Warnings.tsx'
import { QueuedImage } from '../../ui/QueuedImage.tsx'
import type {
  CheckDraftResponse,
  DraftEffect,
  GetDraftResponse,
  Objection,
} from '../../wire.gen.ts'
import { itemURL } from '../collection/context.ts'
import { useDraftMistakes } from '../collection/MistakeCounts.tsx'
import { FormDialog } from '../ui/FormDialog.tsx'
import { ErrorText, Note } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { AcceptDialog, hasImages, isAcceptable } from './AcceptDialog.tsx'
import { cannotBeOverridden, linkTo, type TabProps } from './api.ts'
import { texts } from './i18n/index.ts'
import { Button } from './parts.tsx'

interface ExplanationProps {
  objection: Objection
  details: GetDraftResponse
  withoutLink?: boolean
}

function Explanation({ objection, details, withoutLink }: ExplanationProps) {
  return (
    <span>
      {details.effects.length > 1 && `${objection.recipe}: `}
      <ProblemText
        problem={objection.problem ?? objection}
        params={{ draft: details.draft.id }}
        withoutLink={withoutLink}
      />
    </span>
  )
}

/** What the person who releases a draft should know, although it blocks nothing. */
export function ReleaseNotes({ notes }: Pick<CheckDraftResponse, 'notes'>) {
  if (notes.length === 0) return null
  return (
    <Note tone="warning">
      {notes.map((problem, i) => (
        <div key={i}>
          <ProblemText problem={problem} withoutLink />
          {problem.params.items && (
            <div className="versions-noted-images">
              {problem.params.items.split(' ').map((id) => (
                <QueuedImage key={id} alt="" src={itemURL(problem.params.test_set, { id }, 240)} />
              ))}
            </div>
          )}
        </div>
      ))}
    </Note>
  )
}

function Rule({ effect: { recipe, rule } }: { effect: DraftEffect }) {
  const text = useTexts(texts).release
  if (!rule) return null
  const demands = [text.maxEscapes(rule.maxEscapes)]
  if (rule.maxFalseCalls < 1) {
    demands.push(text.maxFalseCalls(Number((100 * rule.maxFalseCalls).toPrecision(4))))
  }
  if (rule.otherApprover) demands.push(text.secondPerson)
  return <p className="muted">{text.rule(recipe, demands.join(' · '))}</p>
}

interface Props extends TabProps {
  details: GetDraftResponse
  /** Changes whenever a replay of the draft begins or ends. */
  evidence: string
  shownReplay?: string
  replayLink(id: string): string
  onReplay(): void
  onSign(): void
  onReleased(released: Changed): void
}

interface Checked extends Props {
  check: CheckDraftResponse
  /** The mistakes before and after the draft. */
  mistakes: ReactNode
}

function ReleaseDialog(props: Checked & { accepts: boolean; onClose(wasRefused: boolean): void }) {
  const { details, user, reload } = props
  const text = useTexts(texts).release
  // A consent covers what was on the screen when the dialog opened, so this must not change under the user's hand.
  const [{ objections, pendingTestSets }] = useState(props.check)
  const [waiting, setWaiting] = useState(false)
  const override = objections.length > 0 && !props.accepts
  const submit = async (reason: string, accept?: string[]) => {
    const body = { by: user.by, reason, override, accept }
    setWaiting(true)
    try {
      const path = { id: details.draft.id }
      props.onReleased(await longCall('POST /v1/drafts/{id}/release', { path, body }))
    } catch (error) {
      if (!gateErrorOf(error)) throw error
      props.onClose(true)
    } finally {
      setWaiting(false)
      reload()
    }
  }
  const facts = (
    <>
      {props.mistakes}
      <ReleaseNotes notes={props.check.notes} />
      {waiting && <p role="status">{text.waiting}</p>}
    </>
  )
  if (props.accepts) {
    return (
      <AcceptDialog
        draft={details.draft.number}
        objections={objections}
        explain={(it) => <Explanation objection={it} details={details} withoutLink />}
        onSubmit={submit}
        onClose={() => props.onClose(false)}
      >
        {facts}
      </AcceptDialog>
    )
  }
  const unreplayed =
    pendingTestSets.length > 0 || objections.some((it) => it.cause === 'OBJECTION_CAUSE_NO_REPORT')
  return (
    <FormDialog
      title={(override ? text.overrideTitle : text.title)(details.draft.number)}
      submit={override ? text.overrideAction : text.action}
      withReason
      product={override ? undefined : props.recipe.name}
      // An override needs a reason of its own.
      reason={override ? '' : withoutKeys(details.draft.reason)}
      onSubmit={(reason) => submit(reason)}
      onClose={() => props.onClose(false)}
    >
      <p>{text.effect}</p>
      {facts}
      {override && (
        <>
          <Note tone="bad">
            {objections.map((it, i) => (
              <p key={i}>
                <Explanation objection={it} details={details} withoutLink />
              </p>
            ))}
            {unreplayed && <p>{text.overridesUnseen}</p>}
          </Note>
          <label className="check">
            <input type="checkbox" required />
            {text.accept}
          </label>
        </>
      )}
    </FormDialog>
  )
}

function Answer({ check, mistakes, ...props }: Checked) {
  const { details, recipe, replayLink } = props
  const text = useTexts(texts).release
  const { objections, pendingTestSets, reports, uncheckedProblems } = check
  const pending = pendingTestSets.length > 0 && <p>{text.pending(pendingTestSets.join(', '))}</p>
  const gaps = uncheckedProblems.map((problem, i) => (
    <p key={i}>
      <ProblemText problem={problem} />
    </p>
  ))
  if (objections.length === 0) {
    const hasRule = details.effects.some((it) => it.rule)
    let why = hasRule ? text.meetsRule : text.losesNothing
    if (reports.length === 0) why = text.nothingToCheck
    return (
      <Note tone={pending || reports.length === 0 ? 'neutral' : 'good'}>
        <b>{pending ? text.notChecked : text.ready}</b>
        {mistakes}
        {pending || <p>{why}</p>}
        {gaps}
      </Note>
    )
  }
  const onlyApproval =
    !pending && objections.every((it) => it.cause === 'OBJECTION_CAUSE_NO_SECOND_PERSON')
  const linkOf = ({ recipe: name, report }: Objection) =>
    name === recipe.name
      ? replayLink(report)
      : linkTo(name, 'revisions', { draft: details.draft.id, replay: report })
  return (
    <Note tone={objections.some((it) => it.report) ? 'bad' : 'warning'}>
      <b>{onlyApproval ? text.needsSecondPerson : text.blocked}</b>
      {mistakes}
      <ul className="versions-objections">
        {objections.map((it, i) => (
          <li key={i}>
            <Explanation objection={it} details={details} />
            {it.report && it.report !== props.shownReplay && (
              <a className="versions-link" href={linkOf(it)}>
                {text.seeReport}
              </a>
            )}
          </li>
        ))}
      </ul>
      {pending}
      {gaps}
    </Note>
  )
}

export function Release(props: Props) {
  const { details, user, evidence } = props
  const { draft, effects } = details
  const text = useTexts(texts)
  const [dialog, setDialog] = useState<'release' | 'accept'>()
  const [refused, setRefused] = useState(false)
  const url = user.seesReports
    ? apiURL('/v1/drafts/{id}/check', { path: { id: draft.id } })
    : undefined
  const { value: check, error, reload } = useResource(url, 15_000)
  useEffect(reload, [evidence, draft.authenticated, draft.held])
  const { name, active } = props.recipe
  const mistakes = useDraftMistakes({ recipe: name, draft: draft.id, isActive: !!active, user })

  const objections = check?.objections ?? []
  const canAccept = objections.length > 0 && objections.every(isAcceptable)
  const needsAdmin = objections.some((it) => it.byRule) && user.identity.role !== 'admin'
  const isFinal = objections.some(cannotBeOverridden)
  const needsAuthor = !draft.authenticated && effects.some((it) => it.rule?.otherApprover)
  const needsReplay =
    Boolean(check?.pendingTestSets.length) ||
    objections.some((it) => it.cause === 'OBJECTION_CAUSE_NO_REPORT')
  const close = (wasRefused: boolean) => {
    setDialog(undefined)
    setRefused((was) => was || wasRefused)
  }
  return (
    <>
      {effects.map((effect) => (
        <Rule key={effect.recipe} effect={effect} />
      ))}
      {!user.seesReports && <p className="muted">{text.onlyAllLines}</p>}
      {refused && objections.length > 0 && <p role="status">{text.drafts.refused}</p>}
      <ErrorText error={error} />
      {check && <Answer {...props} {...{ check, mistakes }} />}
      {check && <ReleaseNotes notes={check.notes} />}
      {check && user.canChange && !isFinal && (
        <div className="button-row">
          <Button primary={needsReplay} onClick={props.onReplay}>
            {text.replays.start}
          </Button>
          {needsAuthor && user.identity.name && (
            <Button onClick={props.onSign}>{text.release.sign}</Button>
          )}
          {canAccept && (
            <Button onClick={() => setDialog('accept')}>
              {objections.every(hasImages)
                ? text.release.acceptImages
                : text.release.acceptObjections}
            </Button>
          )}
          {needsAdmin ? (
            <span className="muted">{text.release.onlyAdmin}</span>
          ) : (
            <Button
              primary={!needsReplay && objections.length === 0}
              onClick={() => setDialog('release')}
            >
              {objections.length > 0 ? text.release.override : text.release.action}
            </Button>
          )}
        </div>
      )}
      {dialog && check && (
        <ReleaseDialog
          {...props}
          {...{ check, mistakes }}
          accepts={dialog === 'accept'}
          onClose={close}
        />
      )}
    </>
  )
}
