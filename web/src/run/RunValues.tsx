import { useApp } from '../app/context.ts'
import { characteristicName, isMainValue, isOutside } from '../details/values.ts'
import { ValueBar } from '../ui/ValueBar.tsx'
import type { RegionResult } from '../wire.gen.ts'

/** More would not be legible from a distance. */
const shownValues = 4

/** The failing values come first, then each region's first value, then the further ones. */
export function rankValues(regions: RegionResult[]) {
  return regions
    .flatMap(({ name, verdict, values }) =>
      values.filter(isMainValue).map((value, index) => {
        const fails = value.number === undefined ? verdict !== 'VERDICT_PASS' : isOutside(value)
        return { region: name, value, rank: fails ? -1 : index }
      }),
    )
    .sort((a, b) => a.rank - b.rank)
}

export function RunValues({ values }: { values: ReturnType<typeof rankValues> }) {
  const { t } = useApp()
  const namesRegions = values.some(({ region }) => region !== values[0].region)
  return (
    <div className="run-values">
      <h2>
        {values.length > shownValues
          ? t.run.someValues(shownValues, values.length)
          : t.characteristics.title}
      </h2>
      {values.slice(0, shownValues).map(({ region, value }) => (
        <ValueBar
          key={`${region}/${value.name}`}
          value={value}
          label={namesRegions ? characteristicName(region, value.name, t) : undefined}
        />
      ))}
    </div>
  )
}
