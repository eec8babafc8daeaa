import { useState, type PointerEvent, type ReactNode } from 'react'
import { barLayout } from '../../../details/values.ts'
import { ValueBar } from '../../../ui/ValueBar.tsx'
import type { ToolValue } from '../../../wire.gen.ts'

export type Side = 'min' | 'max'

interface Props {
  value: ToolValue
  label?: string
  /** Further marks on the bar. */
  children?: ReactNode
  onLimit?(side: Side, to: number): void
}

/** The limit that a place on the bar stands for, in percent of the bar's width. It never passes the other limit. */
function limitAt(value: ToolValue, side: Side, percent: number): number {
  const { from, to } = barLayout(value)
  const { min, max } = value
  const limit = value[side]!
  const span = (min !== undefined && max !== undefined ? max - min : Math.abs(limit)) || 1
  const moved = limit + (span * (percent - (side === 'min' ? from : to))) / (to - from)
  const decimals = value.name === 'count' ? 0 : Math.max(0, 1 - Math.floor(Math.log10(span)))
  const rounded = Number(moved.toFixed(decimals))
  return side === 'min' ? Math.min(rounded, max ?? Infinity) : Math.max(rounded, min ?? 0)
}

/** A value's bar, whose limits can be dragged. The form below it does the same by keyboard. */
export function LimitBar({ value, label, children, onLimit }: Props) {
  const [drag, setDrag] = useState<{ side: Side; percent: number }>()
  const { from, to } = barLayout(value)
  const move = (side: Side) => (event: PointerEvent) => {
    if (!event.currentTarget.hasPointerCapture(event.pointerId)) return
    const { left, width } = event.currentTarget.parentElement!.getBoundingClientRect()
    setDrag({ side, percent: Math.max(0, Math.min(100, (100 * (event.clientX - left)) / width)) })
  }
  const sides = (['min', 'max'] as const).filter((side) => onLimit && value[side] !== undefined)
  return (
    <div className="limit-bar">
      <ValueBar value={value} label={label} />
      <div className="grips" aria-hidden="true">
        {sides.map((side) => (
          <span
            key={side}
            data-limit={`${value.name} ${side}`}
            style={{
              left: `${drag?.side === side ? drag.percent : { min: from, max: to }[side]}%`,
            }}
            onPointerDown={(event) => event.currentTarget.setPointerCapture(event.pointerId)}
            onPointerMove={move(side)}
            onPointerUp={() => drag && onLimit!(side, limitAt(value, side, drag.percent))}
            onLostPointerCapture={() => setDrag(undefined)}
          >
            {drag?.side === side && <b>{limitAt(value, side, drag.percent)}</b>}
          </span>
        ))}
      </div>
      {children}
    </div>
  )
}
