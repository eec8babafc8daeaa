// The page names the values of some wire enums without their prefix, as its texts and URLs do.
import type { DispositionKind } from '../wire.gen.ts'

/** 'false_call' for 'DISPOSITION_KIND_FALSE_CALL'. The node never sends the UNSPECIFIED value. */
export type ShortName<Value, Prefix extends string> = Exclude<
  Value extends `${Prefix}${infer Name}` ? Lowercase<Name> : never,
  'unspecified'
>

export const shortName = <Prefix extends string, Value extends `${Prefix}${string}`>(
  value: Value,
  prefix: Prefix,
) => value.slice(prefix.length).toLowerCase() as ShortName<Value, Prefix>

export const toWireKind = (kind: ShortName<DispositionKind, 'DISPOSITION_KIND_'>) =>
  `DISPOSITION_KIND_${kind.toUpperCase()}` as DispositionKind
