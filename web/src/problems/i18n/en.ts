import { containments } from './containments.en.ts'
import { guards } from './guards.en.ts'
import { keys } from './keys.en.ts'
import { objections } from './objections.en.ts'
import { optimization } from './optimization.en.ts'
import { reasons } from './reasons.en.ts'
import { refusals } from './refusals.en.ts'
import { teaching } from './teaching.en.ts'
import { warnings } from './warnings.en.ts'

export const en = {
  sentences: {
    warnings,
    objections,
    reasons,
    guards,
    refusals,
    teaching,
    optimization,
    containments,
  },
  keys,
  sharedSerial:
    'If that was another part with the same serial, ask an admin to set `parts.serials_per_product`.',
  original: 'Technical message',
  elsewhere: (n: number) => `Warnings that are shown on a station or product: ${n}`,
  mayBeCarrier: (refusal: string) =>
    `${refusal} This serial keeps coming back. ` +
    `If it is that of a reusable carrier, such as a tray, ask an admin to list the stations that read it in \`parts.carrier_stations\`.`,
  /** The labels of the links in remedies.ts. */
  links: {
    part: 'Open the part',
    checks: 'Edit the product',
    images: 'Add parts to test',
    thresholds: 'See the scores',
    run: 'See where it is used',
    versions: 'See the history',
    containment: 'Find the affected parts',
    products: 'Choose a product',
    models: 'See the models',
    stations: 'Choose a station',
    review: 'Decide on parts',
    nodes: 'See the cluster',
    deliveries: 'See what waits',
    access: 'Manage the keys',
    addons: 'See what is installed',
    backup: 'Back up again',
    station: 'Open the station',
  },
}
