import { Download } from 'lucide-react'
import { useState } from 'react'
import { apiURL } from '../../api/routes.ts'
import type { ViewProps } from '../../app/views.ts'
import { WarningList } from '../../problems/Warnings.tsx'
import { Explanation } from '../../ui/Explanation.tsx'
import { Card, Checkbox, Loaded, Note } from '../ui/layout.tsx'
import { NeedsAdmin } from '../ui/NeedsAdmin.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

/** The browser's own download shows the progress, and can be cancelled. */
export function Backup({ identity }: ViewProps) {
  const text = useTexts(texts).backup
  const [withImages, setWithImages] = useState(true)
  const status = useResource(identity.role === 'admin' ? apiURL('/v1/status') : undefined)
  if (identity.role !== 'admin') return <NeedsAdmin />
  return (
    <Loaded from={status}>
      {({ storage, codedWarnings }) =>
        storage?.sharedDatabase ? (
          <Note tone="neutral">{text.cluster}</Note>
        ) : (
          <>
            <Card title={text.make}>
              <p>{text.contents}</p>
              <Checkbox
                label={text.withImages(Math.ceil(Number(storage?.imageBytes ?? 0) / 1e6))}
                checked={withImages}
                onChange={setWithImages}
              />
              <Note tone="warning">{text.secret}</Note>
              <div className="button-row">
                <a
                  className="button-primary"
                  download
                  href={apiURL('/v1/backup', { query: { without_images: !withImages } })}
                >
                  <Download size={16} aria-hidden />
                  {text.download}
                </a>
              </div>
              <p className="muted">{text.cameras}</p>
              <WarningList
                isBad
                warnings={codedWarnings.filter(({ code }) => code.startsWith('BACKUP_'))}
              />
            </Card>
            <Card title={text.restore}>
              <p>{text.restoreHint}</p>
              <code>assayd restore FILE</code>
              <p>{text.afterRestore}</p>
              <Explanation>{text.takeover}</Explanation>
            </Card>
          </>
        )
      }
    </Loaded>
  )
}
