// The form of a taught detector, which finds parts, counts them, or finds known defects.
import { useState } from 'react'
import { foundScore } from '../../../../../viewer/detectedParts.ts'
import { Note } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { NumberSetting } from '../../controls.tsx'
import { texts as editorTexts } from '../../i18n/index.ts'
import { keysAt, modelOf, removeShape, textAt } from '../../recipe.ts'
import type { ToolFormProps, ToolKind } from '../../toolKinds.ts'
import { valueAt } from '../../yamlEdit.ts'
import { ClassRule } from '../model/index.tsx'
import { disc, plate } from '../pictures.ts'
import type { Use } from './boxes.ts'
import { CountRules } from './CountRules.tsx'
import { setCount, setTotal } from './counts.ts'
import { GuardSettings, Unchecked } from './Guards.tsx'
import { texts } from './i18n/index.ts'
import { LabelDialog } from './LabelDialog.tsx'

function DetectorSettings({ tool, path, region, addCheck }: ToolFormProps) {
  const text = useTexts(texts)
  const editorText = useTexts(editorTexts)
  const { recipe, readOnly, missing, outdated, changeText } = useEditing()
  const [isOpen, setOpen] = useState(false)
  const use = textAt(recipe, [...path, 'detector']) as Use
  const words = use === 'defects' ? text.defects : text.parts
  const model = modelOf(recipe, tool)
  const isMissing = missing.includes(model)
  const classes = keysAt(recipe, [...path, 'classes'])
  const useContrast = () => {
    changeText((yaml) => removeShape(yaml, region!))
    addCheck('contrast')
  }
  return (
    <>
      {isMissing && <p>{words.intro}</p>}
      {outdated.includes(model) && <Note tone="warning">{editorText.outdated}</Note>}
      {!readOnly && (
        <button
          className={isMissing ? 'button-primary' : 'button-secondary'}
          onClick={() => setOpen(true)}
        >
          {words.open}
        </button>
      )}
      {use === 'finder' && isMissing && !readOnly && (
        <>
          <p className="muted">{text.contrastHint}</p>
          <button className="button-secondary" onClick={useContrast}>
            {text.contrast}
          </button>
        </>
      )}
      {use === 'count' && <CountRules path={path} />}
      {use !== 'defects' && !isMissing && <Unchecked path={path} />}
      {use === 'defects' &&
        !isMissing &&
        classes.map((name) => (
          <ClassRule key={name} path={[...path, 'classes', name]} labels={classes} />
        ))}
      {!isMissing && use !== 'count' && <p className="muted">{text.limits[use]}</p>}
      {isOpen && <LabelDialog {...{ tool, use }} onClose={() => setOpen(false)} />}
    </>
  )
}

/** The scores from which a counted box is doubtful or found. */
function Scores({ path }: ToolFormProps) {
  const text = useTexts(texts)
  const { recipe } = useEditing()
  const at = (name: string, key: string) => [...path, 'classes', name, key]
  const counted = keysAt(recipe, [...path, 'classes']).filter(
    (name) => valueAt(recipe, at(name, 'expect')) !== undefined,
  )
  return (
    <>
      {counted.length > 0 && <p className="muted">{text.limits.count}</p>}
      {counted.map((name) => (
        <div key={name} className="pair">
          <NumberSetting label={text.doubtfulAt(name)} path={at(name, 'doubtful_at')} step={0.05} />
          <NumberSetting
            label={text.presentAt(name)}
            path={at(name, 'present_at')}
            step={0.05}
            placeholder={String(foundScore)}
          />
        </div>
      ))}
    </>
  )
}

export default {
  name: 'detector',
  Form: DetectorSettings,
  Advanced: (props) => (
    <>
      <GuardSettings path={props.path} />
      <Scores {...props} />
    </>
  ),
  setLimit: (yaml, path, { name }, side, to) =>
    name === 'total_objects'
      ? setTotal(yaml, path, { [side]: Math.round(to) })
      : setCount(yaml, [...path, 'classes', name.replace(/^objects_/, '')], {
          [side]: Math.round(to),
        }),
  texts,
  checks: [
    {
      name: 'objects',
      card: 'objects',
      order: 80,
      picture: {
        part: disc(20, 20, 9) + disc(48, 37, 9) + disc(76, 19, 9),
        found: 'M8,8h24v24h-24zM36,25h24v24h-24z',
        fault: 'M64,7h24v24h-24z',
        ink: 'M73,14l4,4l-2,2l4,4',
      },
    },
    {
      name: 'parts',
      card: 'count',
      order: 41,
      picture: {
        part: `${disc(24, 19, 9)}${disc(39, 30, 9)}${disc(25, 41, 8)}M58,14h14v28h-14z`,
        found: 'M14,9h20v20h-20zM29,20h20v20h-20zM16,32h18v18h-18zM55,11h20v34h-20z',
      },
    },
    {
      name: 'defects',
      card: 'defects',
      order: 11,
      takesWholeImage: true,
      picture: {
        part: plate,
        ink: disc(34, 22, 2) + disc(62, 34, 3),
        fault: 'M27,15h14v14h-14zM54,26h16v16h-16z',
      },
    },
  ],
} satisfies ToolKind
