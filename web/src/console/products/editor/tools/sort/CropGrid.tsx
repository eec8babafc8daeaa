import { useLayoutEffect, useRef, useState, type KeyboardEvent } from 'react'
import { useApp } from '../../../../../app/context.ts'
import { regionLabel } from '../../../../../i18n/index.ts'
import { useTexts } from '../../../../ui/useTexts.ts'
import type { StripImage } from '../../../try/api.ts'
import { nameOf } from '../../../try/Filmstrip.tsx'
import { mayPass, placeOf, type KeyedClass } from './classes.ts'
import { Crop, useCutter } from './Crop.tsx'
import { texts } from './i18n/index.ts'
import type { Example } from './useExamples.ts'

const pageSize = 60

const imageNumbers = new WeakMap<StripImage, number>()
let lastImageNumber = 0

/** Identifies an example. A file has no id before it has joined the collection, and its name may occur twice. */
export function keyOf({ image, region }: Example): string {
  if (!imageNumbers.has(image)) imageNumbers.set(image, ++lastImageNumber)
  return `${imageNumbers.get(image)} ${placeOf(region)}`
}

interface Props {
  shown: Example[]
  /** The index of the example that the next class goes to, or -1. */
  at: number
  namesRegions: boolean
  onMove(to: Example): void
  classes: KeyedClass[]
  /** Gives the current example a class. The number 0 takes its class away. */
  onGive(number: number): void
}

export function CropGrid({ shown, at, namesRegions, classes, onMove, onGive }: Props) {
  const { t } = useApp()
  const text = useTexts(texts)
  const cut = useCutter()
  const [wanted, setWanted] = useState(pageSize)
  const limit = Math.max(wanted, at + 2)
  const list = useRef<HTMLUListElement>(null)
  const current = shown[at] && keyOf(shown[at])
  // The focus must move before the next key arrives.
  useLayoutEffect(
    () => list.current!.querySelector<HTMLElement>('[aria-current=true]')?.focus(),
    [current],
  )

  const onKeyDown = (event: KeyboardEvent) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return
    const columns = getComputedStyle(list.current!).gridTemplateColumns.split(' ').length
    const step = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -columns, ArrowDown: columns }[event.key]
    // The code names the key also on a French keyboard, and while a Chinese input method is on.
    const key = /^(?:Key|Digit|Numpad)(.)$/.exec(event.code)?.[1]
    const given = key && classes.find((it) => it.key === key)
    const proposed = shown[at]?.proposed
    if (step) onMove(shown[at + step] ?? shown[at])
    // A held key would give a class to examples that nobody has seen.
    else if (event.repeat) return
    else if (given) onGive(given.number)
    else if (key === '0') onGive(0)
    else if (event.key === 'Enter' && proposed) onGive(proposed.number)
    else return
    event.preventDefault()
    event.stopPropagation()
  }
  return (
    <>
      <ul ref={list} className="sort-grid" aria-label={text.examples}>
        {shown.slice(0, limit).map((example, i) => {
          const { image, region, label, isTaught, wasUnsure } = example
          return (
            <li key={keyOf(example)}>
              <button
                title={nameOf(image)}
                aria-current={i === at}
                tabIndex={i === Math.max(at, 0) ? 0 : -1}
                onFocus={() => onMove(example)}
                onClick={() => onMove(example)}
                onKeyDown={onKeyDown}
              >
                <Crop {...{ example, cut }} />
                <b data-passes={label && mayPass(region, label)}>{label?.name ?? text.noClass}</b>
                <span className="muted">{nameOf(image).split('/').at(-1)}</span>
                {namesRegions && <span className="muted">{regionLabel(t, region.name)}</span>}
                {example.proposed && <span>{text.proposed(example.proposed.name)}</span>}
                {wasUnsure && <span>{text.wasUnsure}</span>}
                {label && !isTaught && <span title={text.notTaughtWhy}>{text.notTaught}</span>}
              </button>
            </li>
          )
        })}
      </ul>
      {shown.length > limit && (
        <button className="button-secondary" onClick={() => setWanted(limit + pageSize)}>
          {text.showMore(shown.length - limit)}
        </button>
      )}
    </>
  )
}
