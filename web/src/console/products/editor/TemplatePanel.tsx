import { Trash2 } from 'lucide-react'
import { useState } from 'react'
import { formatFixed } from '../../../i18n/index.ts'
import type { Size } from '../../../viewer/geometry.ts'
import { Note } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { IconButton } from '../try/IconButton.tsx'
import { useEditing } from './context.ts'
import { More } from './controls.tsx'
import { texts } from './i18n/index.ts'
import { ReferenceChooser } from './ReferenceChooser.tsx'
import { LocatorSettings, ShapeSettings } from './ShapeSettings.tsx'
import type { Bench } from './useBench.ts'
import { useShrinking } from './useShrinking.ts'

/** Replaces the template, and says how a part is located by it. */
export function TemplatePanel({ bench }: { bench: Bench }) {
  const text = useTexts(texts)
  const { readOnly, template, response } = useEditing()
  const [resized, setResized] = useState<Size>()
  const { shrunk, whole } = useShrinking()
  const pose = response?.judgement.imageStats?.pose
  if (!template.bitmap && !template.pending) return <p>{text.needsTemplate}</p>
  return (
    <>
      <h2>{text.locator}</h2>
      {shrunk.length > 0 && <Note tone="neutral">{text.shrunk(shrunk.join(', '))}</Note>}
      {whole.length > 0 && <Note tone="warning">{text.stillWhole(whole.join(', '))}</Note>}
      <fieldset disabled={readOnly}>
        <LocatorSettings />
      </fieldset>
      {pose && <p>{text.located(formatFixed(pose.angle, 1), pose.score.toFixed(2))}</p>}
      {!readOnly && (
        <div className="pair">
          {(['pattern', 'mask'] as const).map((kind) => (
            <button
              key={kind}
              className="button-secondary"
              aria-pressed={bench.mode === kind}
              onClick={() => bench.setMode(bench.mode === kind ? undefined : kind)}
            >
              {text.draw[kind]}
            </button>
          ))}
        </div>
      )}
      {bench.mode && <p className="instruction">{text.drawHint[bench.mode]}</p>}
      <ul className="shape-list">
        {bench.listed.map(({ id, label }) => (
          <li key={id}>
            <button aria-current={id === bench.selected?.id} onClick={() => bench.select(id)}>
              <b>{label}</b>
            </button>
            {id === bench.selected?.id && !readOnly && (
              <IconButton title={text.remove} Icon={Trash2} onClick={bench.remove} />
            )}
          </li>
        ))}
      </ul>
      {bench.selected && (
        <More>
          <ShapeSettings bench={bench} shape={bench.selected} />
        </More>
      )}
      {!readOnly && (
        <>
          <h2>{text.replace}</h2>
          {resized && <Note tone="warning">{text.resized(resized.width, resized.height)}</Note>}
          <ReferenceChooser onResized={setResized} />
        </>
      )}
    </>
  )
}
