// The form of a tool that counts objects.
import { useEffect, useMemo, useRef } from 'react'
import { ErrorText, Note } from '../../../ui/layout.tsx'
import { useTexts } from '../../../ui/useTexts.ts'
import { useAnswer } from '../../try/useAnswer.ts'
import { useEditing } from '../context.ts'
import { ChoiceSetting, FlagSetting, NumberSetting } from '../controls.tsx'
import { measureGreyLevels, probesOf } from '../greyLevels.ts'
import { texts } from '../i18n/index.ts'
import { listAt, textAt } from '../recipe.ts'
import type { ToolFormProps, ToolKind } from '../toolKinds.ts'
import { setValue } from '../yamlEdit.ts'

/** The template is measured when the settings have not changed for so long. Milliseconds. */
const typingPause = 300

/** Fills in missing grey levels from the template. Levels that were typed or saved change only by the button. */
function GreyLevels({ tool, path }: Pick<ToolFormProps, 'tool' | 'path'>) {
  const text = useTexts(texts).count
  const { recipe, edit, readOnly, problems, changeText } = useEditing()
  const at = [...path, 'count', 'grey']
  const stated = listAt(recipe, at).join()
  const isUnsafe = !stated && !textAt(recipe, [...path, 'count', 'threshold'])
  const probes = probesOf(recipe, tool, edit.templates)
  const probesText = probes.join() // the same after an edit of another tool
  const measure = (signal: AbortSignal) => measureGreyLevels(probes, edit.templates, signal)
  const answer = useAnswer(
    useMemo(() => (readOnly ? undefined : measure), [probesText, edit.templates, readOnly]),
    typingPause,
  )
  const measured = answer.pending ? undefined : answer.value
  const lastTaken = useRef<string>(undefined)
  const take = () => {
    lastTaken.current = measured?.join()
    changeText((yaml) => setValue(yaml, at, measured))
  }
  const differs = measured !== undefined && measured.join() !== stated
  // Only a new measurement fills the key, so that Undo can remove it.
  useEffect(() => {
    if (differs && (isUnsafe || stated === lastTaken.current)) take()
  }, [measured])
  return (
    <>
      {stated && (
        <>
          <div className="pair">
            <NumberSetting label={text.darkest} path={[...at, 0]} required />
            <NumberSetting label={text.brightest} path={[...at, 1]} required />
          </div>
          <p className="muted">{text.greyHint}</p>
        </>
      )}
      {isUnsafe && <Note tone="warning">{text.noGrey}</Note>}
      {!readOnly && !answer.pending && !measured && <p className="muted">{text.templateFails}</p>}
      {problems.length === 0 && <ErrorText error={answer.error} />}
      <button className="button-secondary" disabled={!differs} onClick={take}>
        {text.takeGrey}
      </button>
    </>
  )
}

function CountSettings({ tool, path }: ToolFormProps) {
  const { count, object, objects, noLimit, automatic } = useTexts(texts)
  const at = (key: string) => [...path, 'count', key]
  return (
    <>
      <div className="pair">
        <NumberSetting label={count.min} path={at('min')} placeholder={noLimit} />
        <NumberSetting label={count.max} path={at('max')} placeholder={noLimit} />
        <ChoiceSetting label={object} path={at('object')} options={Object.entries(objects)} />
        <NumberSetting label={count.diameter} path={at('diameter_px')} />
        <NumberSetting label={count.minArea} path={at('min_area_px')} placeholder={automatic} />
        <NumberSetting label={count.maxArea} path={at('max_area_px')} placeholder={automatic} />
        <NumberSetting label={count.threshold} path={at('threshold')} placeholder={automatic} />
      </div>
      <FlagSetting label={count.fillHoles} path={at('fill_holes')} />
      <GreyLevels key={tool} tool={tool} path={path} />
    </>
  )
}

export default {
  name: 'count',
  Form: CountSettings,
  presets: [
    {
      name: 'count',
      title: (text) => text.newTools.count,
      settings: () => ({ count: { object: 'dark', min: 1, max: 1, diameter_px: 40 } }),
    },
  ],
} satisfies ToolKind
