import { useApp } from '../../../app/context.ts'
import { Fold } from '../../../ui/Fold.tsx'
import { InstallAddon } from '../../addons/Addon.tsx'
import { Note } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { Reason } from '../try/TryResult.tsx'
import { CheckCards } from './CheckCards.tsx'
import { useEditing } from './context.ts'
import { texts } from './i18n/index.ts'
import { FirstQuestion } from './Questions.tsx'
import { boxOutline, isLocator, modelOf, textAt, toolsOf } from './recipe.ts'
import { cardsIn } from './toolKinds.ts'
import { texts as countTexts } from './tools/count/i18n/index.ts'
import { PackChoice, PackOffer } from './tools/count/Pack.tsx'
import { texts as printTexts } from './tools/text/i18n/index.ts'
import type { Bench } from './useBench.ts'

/** Asks what a new check is for, and then where it looks. */
export function AddPanel({ bench }: { bench: Bench }) {
  const { t, language } = useApp()
  const text = useTexts(texts)
  const { recipe, template } = useEditing()
  const { adding, added, begin, addByHand } = bench.checks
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
  if (!bench.draw) {
    return (
      <>
        <h2>{text.question}</h2>
        {locatorLimit}
        <CheckCards
          unavailable={bySilhouette ? { gauge: text.notWithSilhouette } : {}}
          onChosen={begin}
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
  if (bench.checks.lacksTextModel) {
    return (
      <>
        <h2>{printTexts[language].cards.print.title}</h2>
        <p className="instruction">{printTexts[language].needsModel}</p>
        <div className="button-row">
          <button className="button-secondary" onClick={() => bench.open('add')}>
            {t.cancel}
          </button>
          <InstallAddon kind="text" />
        </div>
      </>
    )
  }
  const card = cardsIn(language).find(({ name }) => name === adding?.kind)
  const pack = adding?.isPack ? countTexts[language].pack : undefined
  const where = pack?.where ?? (adding?.isGrid ? text.repeat.firstPlace : card?.where)
  return (
    <>
      <h2>{(pack ?? card)?.title ?? text.draw.region}</h2>
      <p className="instruction" role="status">
        {added.pending ? text.proposing : (where ?? text.drawHint.region)}
      </p>
      {added.pending && <progress aria-label={text.proposing} />}
      {!card?.isRound && (
        <label className="check">
          <input
            type="checkbox"
            checked={bench.drawsCircle}
            onChange={({ target }) => bench.setWantsCircle(target.checked)}
          />
          {text.drawCircle}
        </label>
      )}
      {adding?.isPack ? (
        <PackChoice bench={bench} />
      ) : (
        adding?.kind === 'count' && <PackOffer bench={bench} />
      )}
      <FirstQuestion bench={bench} />
      {added.error && (
        <Note tone={adding?.isDrawn ? 'warning' : 'neutral'}>
          <b>{adding?.isDrawn ? text.noProposal : text.notInWholeImage}</b>{' '}
          <Reason>{added.error}</Reason>
        </Note>
      )}
      <div className="button-row">
        <button className="button-secondary" onClick={() => bench.open('add')}>
          {t.cancel}
        </button>
        {card?.takesWholeImage && !isLocator(textAt(recipe, ['reference', 'align'])) && (
          <button
            className="button-secondary"
            onClick={() =>
              bench.checks.place(
                boxOutline([0, 0, template.bitmap!.width, template.bitmap!.height]),
              )
            }
          >
            {text.useWholeImage}
          </button>
        )}
        {Boolean(added.error || added.value) && (
          <button className="button-secondary" onClick={addByHand}>
            {text.byHand}
          </button>
        )}
      </div>
      <Fold title={text.withoutMouse}>
        <p className="muted">{text.keyboardHint}</p>
      </Fold>
    </>
  )
}
