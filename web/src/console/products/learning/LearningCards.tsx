import { useEffect } from 'react'
import { useApp } from '../../../app/context.ts'
import type { ListProductsResponse } from '../../../wire.gen.ts'
import { ErrorText } from '../../ui/layout.tsx'
import type { Resource } from '../../ui/useResource.ts'
import { Learning } from './Learning.tsx'
import { LineRates } from './Rates.tsx'
import './style.css'

interface Props {
  recipe: string
  /** The taught models of the plant. */
  taught: Resource<ListProductsResponse>
  onChanged(): void
}

/** Lets each taught model of a product learn from the operators' decisions. */
export function LearningCards({ recipe, taught, onChanged }: Props) {
  const { operator } = useApp()
  useEffect(taught.reload, []) // the list is polled slowly, and counts the decisions
  const own = taught.value?.products.filter(({ recipes }) => recipes.includes(recipe)) ?? []
  return (
    <>
      <ErrorText error={taught.error} />
      {own.map((product, i) => (
        <Learning
          key={product.model.name}
          {...{ product, operator, onChanged }}
          isOneOfSeveral={own.length > 1}
        >
          {i === 0 && <LineRates model={product.model} />}
        </Learning>
      ))}
    </>
  )
}
