// The step in which a person looks at each part of the video, and says which parts are good.
import { useState } from 'react'
import { FileThumbnail } from '../products/try/Filmstrip.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { Button } from '../versions/parts.tsx'
import { texts } from './i18n/index.ts'

/** A click gives a window the next of these. */
const labels = ['good', 'bad', 'unused'] as const

/** Puts a file into a folder, whose name is then its label. */
const inFolder = (file: File, folder: string) =>
  Object.defineProperty(new File([file], file.name, { type: file.type }), 'webkitRelativePath', {
    value: `${folder}/${file.name}`,
  })

export function Windows({ windows, onDone }: { windows: File[]; onDone(labelled: File[]): void }) {
  const text = useTexts(texts)
  const [clicks, setClicks] = useState(() => windows.map(() => 0))
  const labelOf = (i: number) => labels[clicks[i] % labels.length]
  const [good, bad] = labels.map((label) =>
    windows.filter((_, i) => labelOf(i) === label).map((file) => inFolder(file, label)),
  )
  return (
    <>
      <div className="belt-windows" role="group" aria-label={text.windows}>
        {windows.map((file, i) => (
          <button
            key={i}
            data-label={labelOf(i)}
            onClick={() => setClicks(clicks.with(i, clicks[i] + 1))}
          >
            <FileThumbnail file={file} width={240} />
            {`${i + 1}: ${text.labels[labelOf(i)]}`}
          </button>
        ))}
      </div>
      <div className="actions">
        <p className="grow" role="status">
          {text.labelled(good.length, bad.length)}
        </p>
        <Button primary disabled={good.length === 0} onClick={() => onDone([...good, ...bad])}>
          {text.confirm(good.length)}
        </Button>
      </div>
    </>
  )
}
