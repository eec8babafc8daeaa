import { useState } from 'react'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { modelTitle } from '../../i18n/index.ts'
import type { ModelRef } from '../../wire.gen.ts'
import { Card, ErrorText } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { Button } from '../versions/parts.tsx'
import { UploadDialog } from '../versions/UploadDialog.tsx'
import { texts } from './i18n/index.ts'

const labelOf = ({ name, version }: ModelRef) => `${name}@${version}`

/** Uploads a model, or takes one that no product uses yet. onChosen gets NAME@VERSION. */
export function ModelChoice({ onChosen }: { onChosen(label: string): void }) {
  const { t, operator } = useApp()
  const text = useTexts(texts).model
  const [uploading, setUploading] = useState(false)
  const models = useResource(apiURL('/v1/models'))
  const recipes = useResource(apiURL('/v1/recipes')).value?.recipes
  // Making a product activates a new version of its model, which must not change another product.
  const used = recipes?.flatMap(({ model }) => model?.name.split('+') ?? [])
  const unused = models.value?.models.filter(({ ref }) => used && !used.includes(ref.name)) ?? []
  return (
    <Card title={text.title}>
      <p>{text.hint}</p>
      <ErrorText error={models.error} />
      <div className="button-row">
        <Button primary onClick={() => setUploading(true)}>
          {text.upload}
        </Button>
        {unused
          .map(({ ref }) => labelOf(ref))
          .map((label) => (
            <Button key={label} onClick={() => onChosen(label)}>
              {text.use(modelTitle(label, t))}
            </Button>
          ))}
      </div>
      {uploading && (
        <UploadDialog
          by={operator}
          onUploaded={(ref) => onChosen(labelOf(ref))}
          onClose={() => setUploading(false)}
        />
      )}
    </Card>
  )
}
