import * as fc from 'fast-check';
import { formatGpid, type Gpid } from '../../../src/entries/id.ts';

/** The gpid of an incarnation of a process. A higher `run` has a later start time. */
export function gpidOf(process: number, run: number): Gpid {
  return { ip: `10.0.0.${process}`, port: 4100, startTimeUs: 1_700_000_000_000_000 + run * 1_000_000, pid: 100 + run };
}

/** The string form of {@link gpidOf}. */
export function runOf(process: number, run: number): string {
  return formatGpid(gpidOf(process, run));
}

const hostileNumber = fc.oneof(
  fc.double(),
  fc.maxSafeInteger(),
  fc.constantFrom(0, -0, -1, 0.5, NaN, Infinity, -Infinity, 2 ** 53 - 1, 2 ** 53, 1e308),
);

/** Generates almost-valid messages: each field is either valid or arbitrary. */
export const fuzzedMessage: fc.Arbitrary<unknown> = fc.record(
  {
    type: fc.oneof(fc.constantFrom('beat', 'stopping'), fc.anything()),
    run: fc.oneof(fc.constantFrom(runOf(1, 1), runOf(1, 2)), fc.string(), fc.anything()),
    sequence: fc.oneof(fc.nat(), hostileNumber, fc.anything()),
    sentAt: fc.oneof(fc.double(), fc.anything()),
    intervalMs: fc.oneof(fc.constantFrom(1, 1000), hostileNumber, fc.anything()),
    load: fc.oneof(fc.double(), fc.anything()),
    metadata: fc.oneof(fc.dictionary(fc.string(), fc.string()), fc.anything()),
    more: fc.anything(),
  },
  { requiredKeys: [] },
);
