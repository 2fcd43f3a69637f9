import { formatRecord, parseRecord, type EpochRecord } from '../../../../src/services/primary-backup/record.ts';
import type { Random } from '../random.ts';
import { ensure, ensureSame, type Target } from '../target.ts';
import { mutateValue } from '../values.ts';

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

function record(random: Random): EpochRecord {
  const position = () => ({ term: random.count(), index: random.count() });
  const inSync = ['a', 'b', 'c'].slice(random.below(3));
  const [primary, copies] = [random.pick(inSync), 1 + random.below(inSync.length)];
  return { epoch: random.count(), primary, inSync, copies, start: position(), ends: random.list(4, position) };
}

/** Fuzzes the primary-backup epoch record, as read from a store. */
export const epochRecord: Target = {
  name: 'primary-backup-record',
  valid: (random) => encoder.encode(formatRecord(record(random))),
  generate(random) {
    const value = mutateValue(random, JSON.parse(formatRecord(record(random))));
    return encoder.encode(
      JSON.stringify(value, (_, part: unknown) => (typeof part === 'bigint' ? Number(part) : part)),
    );
  },
  check(input) {
    const parsed = parseRecord(decoder.decode(input));
    if (parsed === undefined) return 'rejected';
    ensureSame('parsed, formatted, parsed', formatRecord(parsed), formatRecord(parseRecord(formatRecord(parsed))!));
    const { primary, inSync, copies } = parsed;
    ensure(inSync.includes(primary) && copies >= 1 && copies <= new Set(inSync).size, 'nobody could commit by it');
    return 'accepted';
  },
};
