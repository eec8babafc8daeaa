// The settings of the whole recipe, and its text.
import { lazy, Suspense, useState } from 'react'
import { Explanation } from '../../../ui/Explanation.tsx'
import { Card, Note } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { computeTime } from '../try/TryResult.tsx'
import { describeProblem, useEditing } from './context.ts'
import { ChoiceSetting, FlagSetting, NumberSetting, TextSetting } from './controls.tsx'
import { texts } from './i18n/index.ts'
import { addImageLimits } from './imageLimits.ts'
import { OptionalFlagSetting } from './OptionalFlagSetting.tsx'
import { setScaleOrigin } from './origin.ts'
import { PlcValues } from './PlcValues.tsx'
import { keysAt, listAt, millisecondsOf, modelOf, textAt, toolsOf } from './recipe.ts'
import { setValue, valueAt } from './yamlEdit.ts'

const inMilliseconds = { read: millisecondsOf, write: (number: number) => `${number}ms` }

const YamlEditor = lazy(async () => ({
  default: (await import('../../ui/YamlEditor.tsx')).YamlEditor,
}))

export function GeneralTab() {
  const text = useTexts(texts)
  const { edit, isYaml, readOnly, problems, changeText } = useEditing()
  const [showsText, setShowsText] = useState(false)
  if (!isYaml && !showsText) setShowsText(true)
  return (
    <>
      <div className="button-row">
        <button
          className="button-secondary"
          aria-pressed={showsText}
          onClick={() => setShowsText(!showsText)}
        >
          {text.yaml}
        </button>
      </div>
      {showsText ? (
        <Suspense>
          <YamlEditor
            label={text.yaml}
            value={edit.yaml}
            onChange={readOnly ? undefined : (yaml) => changeText(() => yaml, 'text')}
            problems={problems.map((p) => ({ ...p, message: describeProblem(p) }))}
          />
        </Suspense>
      ) : (
        <Limits />
      )}
      {!isYaml && <Note tone="warning">{text.noYaml}</Note>}
    </>
  )
}

/** The budget and the limits. Beside each stands what the shown image measures. */
function Limits() {
  const text = useTexts(texts)
  const { recipe, readOnly, response, template, changeText } = useEditing()
  const judgement = response?.judgement
  const hasModel = toolsOf(recipe).some((tool) => modelOf(recipe, tool))
  const stats = judgement?.imageStats
  const measured = (value?: number) =>
    value === undefined ? undefined : text.measured(Math.round(value))
  const limit = (key: string, value?: number) => ({
    path: ['image', key],
    placeholder: text.noLimit,
    hint: measured(value),
  })
  // A new limit states the scale of the value that is shown beside it. A stored limit keeps its measure.
  const isNewLimit = ['min_sharpness', 'max_sharpness', 'sharpness_scale'].every(
    (key) => valueAt(recipe, ['image', key]) === undefined,
  )
  const withScale = (yaml: string) =>
    isNewLimit ? setValue(yaml, ['image', 'sharpness_scale'], stats?.sharpnessScale || 1) : yaml
  return (
    <fieldset disabled={readOnly}>
      <Card title={text.failedParts}>
        <FlagSetting label={text.ejectOnly} path={['eject_only']} />
        {recipe.eject_only === true && <Note tone="warning">{text.ejectOnlyHint}</Note>}
      </Card>
      <Card title={text.time}>
        <div className="pair">
          <NumberSetting
            label={text.budget}
            path={['budget']}
            unit={inMilliseconds}
            hint={measured(judgement && computeTime(judgement))}
            required
          />
          <ChoiceSetting
            label={text.fallback}
            path={['fallback']}
            fallback="UNDETERMINED"
            options={Object.entries(text.fallbacks)}
          />
        </div>
        <Explanation>{text.timeHint}</Explanation>
      </Card>
      <Card title={text.imageLimits}>
        <div className="pair">
          <NumberSetting label={text.minMean} {...limit('min_mean', stats?.mean)} />
          <NumberSetting label={text.maxMean} {...limit('max_mean', stats?.mean)} />
          <NumberSetting label={text.minContrast} {...limit('min_contrast', stats?.contrast)} />
          <NumberSetting
            label={text.minSharpness}
            before={withScale}
            {...limit('min_sharpness', stats?.sharpness)}
          />
          {listAt(recipe, ['image', 'size']).length === 2 && (
            <>
              <NumberSetting
                label={text.width}
                path={['image', 'size', 0]}
                hint={measured(stats?.width)}
                required
              />
              <NumberSetting
                label={text.height}
                path={['image', 'size', 1]}
                hint={measured(stats?.height)}
                required
              />
            </>
          )}
        </div>
        {!textAt(recipe, ['image', 'min_mean']) && stats && (
          <button
            className="button-secondary"
            onClick={() => changeText((yaml) => addImageLimits(yaml, response!.imageLimits))}
          >
            {text.takeImageLimits}
          </button>
        )}
        <OptionalFlagSetting
          label={text.refuseRepeated}
          path={['image', 'refuse_repeated']}
          titles={text.repeatRules}
        />
        <Explanation>{text.imageLimitsHint}</Explanation>
      </Card>
      <Card title={text.defectsAndImages}>
        <div className="pair">
          <NumberSetting
            label={text.maxDefects}
            path={['max_defects']}
            placeholder={text.noLimit}
            applies={hasModel}
          />
          {keysAt(recipe, ['px_per_mm']).length === 0 && (
            <NumberSetting
              label={text.scale}
              path={['px_per_mm']}
              step={0.1}
              before={(yaml) => setScaleOrigin(yaml, ['px_per_mm'], template.origin)}
            />
          )}
          <TextSetting
            label={text.calibration}
            hint={text.calibrationHint}
            path={['calibration']}
            applies={toolsOf(recipe).some((tool) => valueAt(recipe, ['tools', tool, 'gauge']))}
          />
          <ChoiceSetting
            label={text.spotCheck}
            path={['spot_check']}
            fallback="none"
            options={Object.entries(text.shares)}
            applies={hasModel}
          />
          <ChoiceSetting
            label={text.keep}
            path={['keep', 'pass']}
            fallback="none"
            options={[...Object.entries(text.shares), ['1MB/s', text.keepRate]]}
          />
        </div>
        <FlagSetting
          label={text.keepReduced}
          path={['keep', 'reduced']}
          applies={textAt(recipe, ['keep', 'pass']) !== 'all'}
        />
      </Card>
      <Card title={text.plc}>
        <div className="pair">
          <NumberSetting label={text.plcNumber} path={['number']} hint={text.plcNumberHint} />
        </div>
        <PlcValues />
      </Card>
    </fieldset>
  )
}
