import { useMemo, useRef } from 'react'
import { useRequest } from '../../ui/hooks.ts'
import type { Recipe } from '../../wire.gen.ts'
import { TrialView, useTrial } from '../products/try/TryPanel.tsx'
import { fetchRenderedPart } from '../teach/api.ts'
import { Card, ErrorText } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { Button } from '../versions/parts.tsx'
import { texts } from './i18n/index.ts'
import { RejectThreshold } from './RejectThreshold.tsx'

/** The sample was taught from lower numbers. */
const firstUnseenPart = 100

/** Tries the sample product on parts that the node draws. They never become results. */
export function SampleTrial({ recipe, onChanged }: { recipe: Recipe; onChanged(): void }) {
  const text = useTexts(texts).sample
  // A new revision judges the image again.
  const trial = useTrial(useMemo(() => ({ recipe: recipe.ref.name }), [recipe.ref.digest]))
  const request = useRequest()
  const nextPart = useRef(firstUnseenPart)
  const draw = (kind: 'good' | 'bad') =>
    request.run(async () =>
      trial.setImage({ file: await fetchRenderedPart(kind, nextPart.current++) }),
    )
  const actions = (['good', 'bad'] as const).map((kind) => (
    <Button key={kind} disabled={request.busy} onClick={() => draw(kind)}>
      {text[kind]}
    </Button>
  ))
  return (
    <div className="columns">
      <div className="main">
        <Card title={text.title} actions={actions}>
          <ErrorText error={request.error} />
          <TrialView trial={trial} />
        </Card>
      </div>
      <div className="side card">
        <RejectThreshold
          {...{ recipe, onChanged }}
          judgement={trial.pending ? undefined : trial.response?.judgement}
        />
        <p>{text.hint}</p>
        <a className="button-primary" href="#products?new">
          {text.ownProduct}
        </a>
      </div>
    </div>
  )
}
