/**
 * Conformance cases for a protocol's message parser: it must accept every message that the protocol sends, and never
 * throw on corrupted input.
 */
import { isBytes } from '../../../core/bytes.ts';
import { findDifference } from '../compare.ts';
import { assert, assertEqual, type ConformanceCase } from './case.ts';
import { recordRun, type MachineSetup } from './machine-run.ts';
import { UNENCODABLE_VALUES, messageValues } from './values.ts';

/** The maximum messages checked per run, because each yields dozens of corrupted variants. */
const MAX_MESSAGES = 50;

/** Values that replace a field in a corrupted message. */
const BAD_VALUES: readonly unknown[] = [
  undefined,
  null,
  -1,
  0.5,
  2 ** 53,
  'x',
  {},
  [],
  [null],
  new Uint8Array(1),
  true,
  NaN,
];

type Parse = (value: unknown) => unknown;

/** Cases for a protocol's `parseMessage`, using messages from random runs and corrupted variants of them. */
export function parsingCases<Message, Command, Output, Write, State>(
  setup: MachineSetup<Message, Command, Output, Write, State>,
  runs: number,
): ConformanceCase[] {
  const parse: Parse = (value) => setup.parseMessage!(value);
  const perMessage = (name: string, check: (message: unknown) => void): ConformanceCase => ({
    name,
    async run() {
      for (let seed = 1; seed <= runs; seed++) {
        const { steps } = recordRun(setup, seed);
        const messages = steps.flatMap(({ effects }) => effects.flatMap((batch) => batch.messages));
        for (const { message } of messages.slice(0, MAX_MESSAGES)) check(message);
      }
    },
  });
  return [
    {
      name: 'drops what is no message',
      description: '`parseMessage` returns `undefined` for values that are not messages.',
      async run() {
        const garbage = [
          ...messageValues(Number.POSITIVE_INFINITY),
          ...UNENCODABLE_VALUES,
          { type: 'no such type' },
          { type: null },
          [{ type: 'x' }],
        ];
        for (const value of garbage) assertEqual('the result of parseMessage for garbage', parse(value), undefined);
      },
    },
    perMessage('accepts each message that the machine sends, as it is', (message) => {
      assertEqual('the result of parseMessage', parse(structuredClone(message)), message);
    }),
    perMessage('ignores unknown fields of messages', (message) => {
      if (typeof message !== 'object' || message === null) return;
      assertEqual('the result of parseMessage for an unknown field', parse({ ...message, unheardOf: 1 }), message);
    }),
    perMessage('never throws at a damaged message, and is idempotent on what it accepts', (message) => {
      for (const corrupted of corruptions(message)) {
        const before = structuredClone(corrupted);
        const parsed = parse(corrupted);
        assert(findDifference(before, corrupted) === null, 'parseMessage not to change its argument', corrupted);
        if (parsed !== undefined) assertEqual('a message that is parsed again', parse(parsed), parsed);
      }
    }),
  ];
}

/** Yields copies of the value, each with one field replaced by a bad value. */
function* corruptions(value: unknown): Iterable<unknown> {
  if (typeof value !== 'object' || value === null || isBytes(value)) return;
  for (const key of Object.keys(value)) {
    const part = (value as Record<string, unknown>)[key];
    for (const replacement of [...BAD_VALUES, ...corruptions(part)]) {
      yield Array.isArray(value) ? value.with(Number(key), replacement) : { ...value, [key]: replacement };
    }
  }
}
