import type { ReactNode } from 'react'
import { useApp } from '../../../app/context.ts'
import { Fold } from '../../../ui/Fold.tsx'
import { InstallAddon } from '../../addons/Addon.tsx'
import { Checkbox, Note } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { Reason } from '../try/TryResult.tsx'
import { CheckCards, CheckChoices } from './CheckCards.tsx'
import { useEditing } from './context.ts'
import { texts } from './i18n/index.ts'
import { FirstQuestion } from './Questions.tsx'
import { boxOutline, isLocator, modelOf, textAt, toolsOf } from './recipe.ts'
import { checkNamed, checksOf, outlinesOf } from './toolKinds.ts'
import { texts as countTexts } from './tools/count/i18n/index.ts'
import { PackChoice, PackOffer } from './tools/count/Pack.tsx'
import { texts as printTexts } from './tools/text/i18n/index.ts'
import type { Bench } from './useBench.ts'

/** Asks what a new check is for, and then where it looks. */
export function AddPanel({ bench }: { bench: Bench }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { recipe, template } = useEditing()
  const { adding, begin, offer } = bench.checks
  if (!template.bitmap) return <p>{template.pending ? t.loading : text.needsTemplate}</p>
  // These are the node's two rules for a silhouette. See checkDatum in inspection/recipe.
  const bySilhouette = textAt(recipe, ['reference', 'align']) === 'silhouette'
  const lacksAngle =
    bySilhouette && ['2', 'round'].includes(textAt(recipe, ['reference', 'symmetry']))
  const locatorLimit = bySilhouette && (
    <>
      <Note tone="neutral">
        {lacksAngle ? text.noChecksWithoutAngle : text.noDimensionBySilhouette}
      </Note>
      <button className="button-secondary" onClick={() => bench.open('template')}>
        {text.changeLocator}
      </button>
    </>
  )
  if (lacksAngle) return locatorLimit
  if (!adding && !bench.draw) {
    return (
      <>
        <h2>{text.question}</h2>
        {locatorLimit}
        <CheckCards
          unavailable={bySilhouette ? { size: text.notWithSilhouette } : {}}
          onChosen={offer}
        />
        {!isLocator(textAt(recipe, ['reference', 'align'])) && (
          <button className="button-secondary" onClick={() => bench.open('template')}>
            {text.offerLocating}
          </button>
        )}
        {toolsOf(recipe).some((tool) => modelOf(recipe, tool)) && (
          <button className="button-secondary" onClick={() => bench.setMode('region')}>
            {text.draw.region}
          </button>
        )}
      </>
    )
  }
  const card = adding?.isGrid ? undefined : checkNamed(adding?.kind)?.card
  const choices = checksOf(card)
  if (choices.length < 2) return <Placing bench={bench} hasTitle />
  const choose = (check: string) => {
    bench.setWantsCircle(false)
    begin(check)
  }
  return (
    <>
      <h2>{text.cards[card!].question}</h2>
      <CheckChoices
        checks={choices}
        chosen={adding!.isUndecided ? undefined : adding!.kind}
        onChosen={choose}
      />
      {card === 'count' && <PackOffer bench={bench} />}
      {bench.draw ? <Placing bench={bench} /> : <Buttons bench={bench} />}
    </>
  )
}

function Buttons({ bench, children }: { bench: Bench; children?: ReactNode }) {
  const { t } = useApp()
  return (
    <div className="button-row">
      <button className="button-secondary" onClick={() => bench.open('add')}>
        {t.cancel}
      </button>
      {children}
    </div>
  )
}

/** Asks where the chosen check looks, or which area is ignored. */
function Placing({ bench, hasTitle }: { bench: Bench; hasTitle?: boolean }) {
  const { language } = useApp()
  const text = useTexts(texts)
  const { recipe, template } = useEditing()
  const { adding, added, addByHand } = bench.checks
  if (bench.checks.lacksTextModel) {
    return (
      <>
        <p className="instruction">{printTexts[language].needsModel}</p>
        <Buttons bench={bench}>
          <InstallAddon kind="text" />
        </Buttons>
      </>
    )
  }
  const check = checkNamed(adding?.kind)
  const words = check?.kind.texts[language].checks[check.name]
  const pack = adding?.isPack ? countTexts[language].pack : undefined
  const where = pack?.where ?? (adding?.isGrid ? text.repeat.firstPlace : words?.where)
  const whole = [0, 0, template.bitmap!.width, template.bitmap!.height]
  const offersCircle =
    check?.mayBeRound || outlinesOf(check && { [check.kind.name]: {} }).includes('circle')
  return (
    <>
      {hasTitle && <h2>{(pack ?? words)?.title ?? text.draw.region}</h2>}
      <p className="instruction" role="status">
        {added.pending ? text.proposing : (where ?? text.drawHint.region)}
      </p>
      {added.pending && <progress aria-label={text.proposing} />}
      {!check?.isRound && offersCircle && (
        <Checkbox
          label={text.drawCircle}
          checked={bench.drawsCircle}
          onChange={bench.setWantsCircle}
        />
      )}
      {adding?.isPack && <PackChoice bench={bench} />}
      <FirstQuestion bench={bench} />
      {added.error && (
        <Note tone={adding?.isDrawn ? 'warning' : 'neutral'}>
          <b>{adding?.isDrawn ? text.noProposal : text.notInWholeImage}</b>{' '}
          <Reason>{added.error}</Reason>{' '}
          {check?.name === 'count' && !pack && <b>{countTexts[language].tryExamples}</b>}
        </Note>
      )}
      <Buttons bench={bench}>
        {check?.takesWholeImage && !isLocator(textAt(recipe, ['reference', 'align'])) && (
          <button
            className="button-secondary"
            onClick={() => bench.checks.place(boxOutline(whole))}
          >
            {text.useWholeImage}
          </button>
        )}
        {addByHand && Boolean(added.error || added.value) && (
          <button className="button-secondary" onClick={addByHand}>
            {text.byHand}
          </button>
        )}
      </Buttons>
      <Fold title={text.withoutMouse}>
        <p className="muted">{text.keyboardHint}</p>
      </Fold>
    </>
  )
}
