// The form of a tool that has a model, with the rules of its classes.
import { Trash2 } from 'lucide-react'
import { useState } from 'react'
import { parseVerdict } from '../../../../../state/item.ts'
import { Fold } from '../../../../../ui/Fold.tsx'
import { Field, Note } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { ChoiceSetting, NameSetting, NumberSetting } from '../../controls.tsx'
import { texts as editorTexts } from '../../i18n/index.ts'
import { cropsOf, freeName, keysAt, modelOf, textAt, type NewTool } from '../../recipe.ts'
import { TeachDialog, withVersion } from '../../TeachDialog.tsx'
import type { ToolFormProps, ToolKind } from '../../toolKinds.ts'
import { removeValue, renameKey, setValue, valueAt, type Path } from '../../yamlEdit.ts'
import { disc, plate } from '../pictures.ts'
import { texts } from './i18n/index.ts'

/** Every node has these models for its demos. They know nothing of a plant's own parts, so no check offers them. */
const sampleModels = ['pcb-pair@1', 'steel@1']

function ModelSettings({ tool, path, region }: ToolFormProps) {
  const text = useTexts(texts)
  const editorText = useTexts(editorTexts)
  const { edit, recipe, readOnly, models, missing, outdated, change, changeText } = useEditing()
  const [teaching, setTeaching] = useState(false)
  const name = modelOf(recipe, tool)
  const versions = models.filter(({ ref }) => ref.name === name)
  const pending = edit.models.find((label) => label.startsWith(`${name}@`))?.split('@')[1]
  const model = versions.find(({ ref, active }) => (pending ? ref.version === pending : active))
  const isMissing = missing.includes(name)
  const unused = isMissing ? versions.at(-1)?.ref : undefined
  const canTeach = name && !name.includes('@') && versions.every(({ task }) => task === 'anomaly')

  const classes = keysAt(recipe, [...path, 'classes'])
  const addClass = () => {
    const label =
      model?.labels.find((known) => !classes.includes(known)) ?? freeName('class', classes)
    changeText((yaml) => setValue(yaml, [...path, 'classes', label], { review_at: 0.5 }))
  }
  const offered = models.filter(({ ref }) => !sampleModels.includes(`${ref.name}@${ref.version}`))
  const names = [...new Set(offered.map(({ ref }) => ref.name))]
  const rules = (
    <>
      {classes.map((label, i) => (
        <ClassRule key={i} path={[...path, 'classes', label]} labels={classes} />
      ))}
      {!readOnly && (
        <button className="button-secondary" onClick={addClass}>
          {text.addClass}
        </button>
      )}
    </>
  )
  return (
    <>
      {isMissing && canTeach && (
        <Note tone="warning">{region?.finder ? text.needsObjects : text.needsTeaching}</Note>
      )}
      {outdated.includes(name) && <Note tone="warning">{editorText.outdated}</Note>}
      {!readOnly && (
        <div className="button-row">
          {canTeach && (
            <button
              className={isMissing ? 'button-primary' : 'button-secondary'}
              onClick={() => setTeaching(true)}
            >
              {isMissing ? editorText.teach : editorText.teachAgain}
            </button>
          )}
          {unused && (
            <button
              className="button-secondary"
              onClick={() => change((now) => withVersion(now, unused, cropsOf(now)[name]))}
            >
              {text.useVersion(unused.version)}
            </button>
          )}
        </div>
      )}
      <ChoiceSetting
        label={text.model}
        path={[...path, 'model']}
        hint={pending ? text.newVersion(pending) : model && text.activeVersion(model.ref.version)}
        options={names.map((known) => [known, known])}
        onChosen={(chosen) => changeText((yaml) => setValue(yaml, [...path, 'model'], chosen))}
      />
      {!name && (
        <a className="button-secondary" href="#products?upload=1">
          {text.upload}
        </a>
      )}
      {region?.finder && canTeach ? <Fold title={text.rules}>{rules}</Fold> : rules}
      {teaching && <TeachDialog tool={tool} onClose={() => setTeaching(false)} />}
    </>
  )
}

/** The keys that a rule of each kind starts with. The kinds exclude each other. */
const ruleKinds: Record<string, Record<string, unknown>> = {
  call: { review_at: 0.5 },
  count: { expect: 1 },
  ignore: { ignore: true },
}
const exclusiveKeys = [
  'review_at',
  'reject_at',
  'max_count',
  'expect',
  'present_at',
  'doubtful_at',
  'ignore',
]

export function ClassRule({ path, labels }: { path: Path; labels: string[] }) {
  const text = useTexts(texts)
  const editorText = useTexts(editorTexts)
  const { recipe, readOnly, changeText } = useEditing()
  const label = String(path.at(-1))
  const at = (...keys: string[]) => ({ path: [...path, ...keys], keep: path.length })
  const expected = valueAt(recipe, [...path, 'expect'])
  const countsOrCalls = expected === undefined ? 'call' : 'count'
  const kind = valueAt(recipe, [...path, 'ignore']) === true ? 'ignore' : countsOrCalls
  const setKind = (chosen: string) =>
    changeText((yaml) => {
      const [[key, value]] = Object.entries(ruleKinds[chosen])
      return exclusiveKeys
        .filter((other) => other !== key)
        .reduce(
          (rest, other) => removeValue(rest, [...path, other]),
          setValue(yaml, [...path, key], value),
        )
    })
  // A single rule for every defect leaves nothing to choose but its thresholds.
  const isPlain = label === '*' && labels.length === 1 && kind === 'call'
  const score = { step: 0.05, placeholder: text.never }
  return (
    <div className="class-rule" role="group" aria-label={text.ruleFor(label)}>
      {!isPlain && (
        <div className="rule-heading">
          {label === '*' ? (
            <b>{labels.length > 1 ? text.otherClasses : text.allClasses}</b>
          ) : (
            <NameSetting
              label={text.className}
              name={label}
              taken={labels}
              onRenamed={(name) => changeText((yaml) => renameKey(yaml, path, name), 'class name')}
            />
          )}
          <Field label={text.rule}>
            <select value={kind} onChange={({ target }) => setKind(target.value)}>
              {Object.keys(ruleKinds).map((option) => (
                <option key={option} value={option} disabled={option === 'count' && label === '*'}>
                  {text.ruleKinds[option]}
                </option>
              ))}
            </select>
          </Field>
          {!readOnly && labels.length > 1 && (
            <button
              className="tool-button"
              title={text.removeRule}
              aria-label={text.removeRule}
              onClick={() => changeText((yaml) => removeValue(yaml, path))}
            >
              <Trash2 size={17} />
            </button>
          )}
        </div>
      )}
      {kind === 'call' && (
        <div className="pair">
          <NumberSetting label={text.reviewAt} {...at('review_at')} {...score} />
          <NumberSetting label={text.rejectAt} {...at('reject_at')} {...score} />
          <NumberSetting
            label={text.minSize}
            {...at('min_size_px')}
            placeholder={editorText.noLimit}
          />
          <NumberSetting
            label={text.maxCount}
            {...at('max_count')}
            placeholder={editorText.noLimit}
          />
        </div>
      )}
      {kind === 'count' && (
        <div className="pair">
          {typeof expected === 'object' ? (
            <>
              <NumberSetting label={text.atLeast} {...at('expect', 'min')} placeholder="0" />
              <NumberSetting
                label={text.atMost}
                {...at('expect', 'max')}
                placeholder={editorText.noLimit}
              />
            </>
          ) : (
            <NumberSetting label={text.expect} {...at('expect')} required />
          )}
          <NumberSetting
            label={text.presentAt}
            {...at('present_at')}
            step={0.05}
            placeholder="0.5"
          />
        </div>
      )}
    </div>
  )
}

const present = { item: { expect: 1, present_at: 0.5 }, '*': { ignore: true } }

export const taughtPresence: NewTool = {
  name: 'item',
  settings: (model) => ({ model, classes: present }),
}

export default {
  name: 'model',
  Form: ModelSettings,
  // The highest score can be compared with a threshold only if all classes share that threshold.
  values({ score, verdict }, tool) {
    const threshold = (key: string) => Number(textAt(tool, ['classes', '*', key]))
    const max = threshold('review_at') || threshold('reject_at')
    if (!max || keysAt(tool, ['classes']).length > 1 || parseVerdict(verdict) === 'UNDETERMINED') {
      return []
    }
    return [{ name: 'score', number: Number(score.toFixed(3)), max, unit: '', text: '' }]
  },
  texts,
  checks: [
    {
      name: 'surface',
      card: 'defects',
      order: 10,
      picture: { part: plate, ink: 'M48,20l6,7l-2,3l8,7', fault: 'M42,15h24v27h-24z' },
    },
    {
      name: 'model',
      card: 'defects',
      order: 12,
      picture: {
        found: 'M24,18L48,10L72,28L48,46L24,38L48,28L24,18L48,46M24,38L48,10M48,28H72',
        part:
          disc(24, 18, 6) +
          disc(24, 38, 6) +
          disc(72, 28, 6) +
          [10, 28, 46].map((y) => disc(48, y, 6)).join(''),
      },
    },
  ],
} satisfies ToolKind
