// The button that fits all proposed settings and limits to the labelled images. See ADR 0175.
import { useState } from 'react'
import { useApp } from '../../../../app/context.ts'
import { valueName } from '../../../../i18n/index.ts'
import { ProblemText } from '../../../../problems/ProblemText.tsx'
import type { Verdict } from '../../../../state/item.ts'
import { Dialog } from '../../../../ui/Dialog.tsx'
import { Fold } from '../../../../ui/Fold.tsx'
import type { FittedSettings, LimitOutlier, ProposedLimits } from '../../../../wire.gen.ts'
import { filters } from '../../../collection/images.ts'
import { MistakeCounts } from '../../../collection/MistakeCounts.tsx'
import type { Mistake } from '../../../collection/mistakes.ts'
import { Checkbox, ErrorText, Note } from '../../../ui/layout.tsx'
import { useTexts } from '../../../ui/useTexts.ts'
import { ChangeList } from '../../../versions/ChangeList.tsx'
import type { StripImage } from '../../try/api.ts'
import { nameOf, Sample } from '../../try/Filmstrip.tsx'
import { useEditing } from '../context.ts'
import { hasProposedImageLimits } from '../imageLimits.ts'
import { findsOnly } from '../objects/rules.ts'
import { keysAt, parseRecipe, textAt, type Recipe } from '../recipe.ts'
import { kindOf } from '../toolKinds.ts'
import { valueAt } from '../yamlEdit.ts'
import { texts } from './i18n/index.ts'
import { MoveQuestion } from './MoveQuestion.tsx'
import './style.css'
import { minImages, useLimits, type Limits } from './useLimits.ts'

export function LimitsButton({ disabled }: { disabled: boolean }) {
  const text = useTexts(texts)
  const { recipe, collection } = useEditing()
  const [open, setOpen] = useState(false)
  const tools = keysAt(recipe, ['tools']).map((it) => valueAt(recipe, ['tools', it]) as Recipe)
  const hasProposedTool = tools.some((it) => kindOf(it)?.setLimit && it.proposed && !findsOnly(it))
  if (!hasProposedTool && !hasProposedImageLimits(recipe)) return null
  return (
    <>
      <button
        className="tool-button set-limits"
        disabled={disabled || !collection.isLoaded || collection.arriving > 0}
        onClick={() => setOpen(true)}
      >
        {text.open}
      </button>
      {open && <LimitsDialog onClose={() => setOpen(false)} />}
    </>
  )
}

interface Listed {
  image: StripImage
  verdict?: Verdict
}

function LimitsDialog({ onClose }: { onClose(): void }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { edit, recipe, changeText, showImage } = useEditing()
  const limits = useLimits()
  const { good, bad, proposal, outcome, failed } = limits
  const show = (image: StripImage) => {
    showImage(image)
    onClose()
  }
  const apply = () => {
    changeText(() => proposal!.yaml)
    onClose()
  }
  const list = (title: string, images: Listed[], mistake?: Mistake) =>
    images.length > 0 && (
      <div role="group" aria-label={title}>
        <b>{title}</b>
        <div className="limit-images">
          {images.map(({ image, verdict }, i) => (
            <Sample
              key={i}
              {...{ image, verdict, mistake }}
              name={nameOf(image)}
              current={false}
              onShow={() => show(image)}
            />
          ))}
        </div>
      </div>
    )
  // A consent holds for the settings that were on the screen, and not for those of a later attempt.
  const [accepted, setAccepted] = useState<string[]>([])
  const moves = outcome ? proposal!.choices.filter(({ move }) => move) : []
  const isAccepted = ({ tool, patch }: FittedSettings) => accepted.includes(tool + patch)
  const laterStep = proposal ? text.trying : text.measuring
  const step = limits.isChoosing ? text.choosing : laterStep
  const emptyChecks = [...new Set(outcome?.stopped.flatMap((it) => it.emptyChecks))]
  const stoppedBy = (check: string) =>
    outcome!.stopped.filter((it) => it.emptyChecks.includes(check))
  const remedyFor = (check: string) =>
    text.remedies[kindOf(valueAt(recipe, ['tools', check]) as Recipe)?.name ?? ''] ?? text.remedy
  return (
    <Dialog title={text.open} className="limits-dialog" persistent onClose={onClose}>
      {good.length < minImages && <p>{text.needsImages(minImages, good.length)}</p>}
      {limits.pending && (
        <p role="status">
          {step}{' '}
          <progress aria-label={step} value={limits.isChoosing ? undefined : limits.progress} />
        </p>
      )}
      {outcome && (
        <>
          <p className="limits-result">
            <MistakeCounts
              now={{ ...outcome.after, fitted: proposal!.usedImages }}
              before={outcome.before}
            />
          </p>
          {bad.length === 0 && <Note tone="warning">{text.noBadImages}</Note>}
          {emptyChecks.map((check) => (
            <Note key={check} tone="warning">
              <b>{text.findsNothing(check, stoppedBy(check).length, good.length)}</b>{' '}
              {remedyFor(check)}
            </Note>
          ))}
          {moves.map((it) => (
            <MoveQuestion
              key={it.tool}
              check={it.tool}
              move={it.move!}
              image={good[it.move!.image].image}
              isAccepted={isAccepted(it)}
              onAnswer={(accepts) =>
                accepts ? setAccepted([...accepted, it.tool + it.patch]) : limits.keepEdge(it.tool)
              }
            />
          ))}
          {list(text.escapes(outcome.escapes.length, bad.length), outcome.escapes, 'missed')}
          {list(text.stopped(outcome.stopped.length, good.length), outcome.stopped, 'flagged')}
          {list(text.notTried(outcome.notTried.length), outcome.notTried)}
        </>
      )}
      {proposal && <LeftOut limits={limits} onShow={show} />}
      {proposal && <Changes limits={limits} />}
      <ErrorText error={failed?.error} />
      <div className="button-row end">
        {failed && (
          <button className="button-secondary" onClick={failed.retry}>
            {t.tryAgain}
          </button>
        )}
        <button className="button-secondary" onClick={onClose}>
          {t.cancel}
        </button>
        <button
          className="button-primary"
          disabled={!outcome || proposal!.yaml === edit.yaml || !moves.every(isAccepted)}
          onClick={apply}
        >
          {text.apply}
        </button>
      </div>
    </Dialog>
  )
}

/** Names the count that has decided for other settings. */
function gainOf({ before, after }: FittedSettings, { gains }: typeof texts.en): string {
  const decisive = (['escapes', 'unmeasuredGood', 'stoppedGood'] as const).find(
    (count) => after![count] < before![count],
  )
  const count = decisive ?? 'stoppedBad'
  return gains[count](before![count], after![count])
}

/** Says what changes, what cannot change, and which cameras will need a known part. */
function Changes({ limits: { proposal, outcome } }: { limits: Limits }) {
  const text = useTexts(texts)
  const { edit } = useEditing()
  const { tools, choices, yaml, usedImages } = proposal!
  const namesOf = (has: (it: ProposedLimits) => boolean) =>
    tools.flatMap((it) => (has(it) ? it.tool || text.imageLimits : [])).join(', ')
  const used = new Set(tools.flatMap(({ images }) => images)).size
  const tooFew = namesOf((it) => it.tooFew)
  const conflicts = namesOf((it) => it.conflicts)
  const after = parseRecipe(yaml)!
  const withoutCamera = namesOf(({ tool, takesConstants }) => {
    const origin = ['tools', tool, 'origin']
    return takesConstants && !!valueAt(after, origin) && !textAt(after, origin).includes('/')
  })
  const cameras = outcome?.stoppedCameras.join(', ')
  return (
    <>
      {tooFew && <Note tone="warning">{text.tooFew(tooFew, minImages)}</Note>}
      {conflicts && <Note tone="warning">{text.conflicts(conflicts)}</Note>}
      {cameras && (
        <Note tone="warning">
          <ProblemText problem={{ code: 'GATE_NEEDS_KNOWN_PART', params: { cameras } }} />
        </Note>
      )}
      <Fold title={text.numbers}>
        <p>
          {used > 0 && text.basis(used)} {text.kept}
        </p>
        {choices.map((it) => (
          <p key={it.tool}>
            <b>{text.otherSettings(it.tool)}</b> {gainOf(it, text)}
          </p>
        ))}
        <ChangeList before={{ yaml: edit.yaml, templates: [] }} after={{ yaml, templates: [] }} />
        {usedImages > 0 && <p className="muted">{text.sameImages(usedImages)}</p>}
        {!cameras && withoutCamera && <p className="muted">{text.everyCamera(withoutCamera)}</p>}
      </Fold>
    </>
  )
}

const rounded = (number: number) => Number(number.toFixed(2))

function LeftOut({ limits, onShow }: { limits: Limits; onShow(image: StripImage): void }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { good, proposal, included, setIncluded } = limits
  const describe = ({ reading, low, high }: LimitOutlier) => {
    const name = reading!.name.split('.').at(-1)!
    const title = text.readings[name] ?? valueName(name, t)
    const value = reading!.tool ? t.valueIn(title, reading!.tool) : title
    return text.outlier(value, rounded(reading!.number), rounded(low), rounded(high))
  }
  const rows = good.flatMap(({ image, item }, i) => {
    const reasons = proposal!.outliers.filter((it) => it.image === i).map(describe)
    if (filters.falseCall(item)) reasons.push(text.cleared)
    return reasons.length > 0 ? { image, why: reasons.join(' ') } : []
  })
  if (rows.length === 0) return null
  const include = (image: StripImage, on: boolean) =>
    setIncluded(on ? [...included, image] : included.filter((it) => it !== image))
  return (
    <>
      <b>{text.leftOut}</b>
      <ul className="left-out" aria-label={text.leftOut}>
        {rows.map(({ image, why }, i) => (
          <li key={i}>
            <Sample
              image={image}
              name={nameOf(image)}
              current={false}
              onShow={() => onShow(image)}
            />
            <span>{why}</span>
            <Checkbox
              label={text.include}
              checked={included.includes(image)}
              onChange={(isOn) => include(image, isOn)}
            />
          </li>
        ))}
      </ul>
    </>
  )
}
