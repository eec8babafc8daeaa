import { useApp } from '../app/context.ts'
import { isInOtherZone, plantZone } from '../i18n/time.ts'

/** Names the plant's time zone for somebody whose own clock differs. */
export function PlantZone() {
  const { t } = useApp()
  return isInOtherZone() && <span className="plant-zone">{t.timesIn(plantZone())}</span>
}
