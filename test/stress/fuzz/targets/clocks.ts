import {
  addDots,
  decodeContext,
  decodeVector,
  emptyContext,
  encodeContext,
  encodeVector,
  isCausalContext,
  isVersionVector,
  type CausalContext,
} from '../../../../src/entries/clock.ts';
import { answerComparison, beginComparison, RangeSet } from '../../../../src/entries/merge/ranges.ts';
import type { Random } from '../random.ts';
import { tryDecode, ensure, ensureSame, sizeOf, type Target } from '../target.ts';

/** Fuzzes encoded version vectors. */
export const versionVector: Target = {
  name: 'version-vector',
  valid: (random) => encodeVector(Object.fromEntries(random.list(6, () => [random.name(), 1 + random.below(1000)]))),
  check(input) {
    const result = tryDecode(() => decodeVector(input));
    if (result === undefined) return 'rejected';
    ensure(isVersionVector(result.value), 'what came out is not a vector');
    ensure(sizeOf(result.value) <= 3 * input.length, `${sizeOf(result.value)} came out of ${input.length} bytes`);
    ensureSame('encoded and decoded', result.value, decodeVector(encodeVector(result.value)));
    return 'accepted';
  },
};

/** Fuzzes encoded causal contexts. */
export const causalContext: Target = {
  name: 'causal-context',
  valid: (random) => encodeContext(anyContext(random)),
  check(input) {
    const result = tryDecode(() => decodeContext(input));
    if (result === undefined) return 'rejected';
    ensure(isCausalContext(result.value), 'what came out is not a context');
    ensure(sizeOf(result.value) <= 4 * input.length + 20, `${sizeOf(result.value)} came out of ${input.length} bytes`);
    ensureSame('encoded and decoded', result.value, decodeContext(encodeContext(result.value)));
    return 'accepted';
  },
};

function anyContext(random: Random): CausalContext {
  const context = emptyContext();
  for (const node of random.list(4, () => random.name())) {
    for (let runs = random.below(5); runs >= 0; runs--) addDots(context, node, 1 + random.below(300));
  }
  return context;
}

const [ours, theirs] = [new RangeSet(), new RangeSet()];
for (let i = 0; i < 500; i++) {
  ours.set(`key ${i}`, 'a');
  theirs.set(`key ${i}`, i % 50 === 0 ? 'b' : 'a');
}

/** Fuzzes the messages of range-based set reconciliation. */
export const rangeComparison: Target = {
  name: 'range-comparison',
  valid(random) {
    let message = beginComparison(theirs);
    for (let i = random.below(4); i > 0; i--) {
      message = answerComparison(i % 2 === 0 ? theirs : ours, message).reply ?? message;
    }
    return message;
  },
  check(input) {
    const result = tryDecode(() => answerComparison(ours, input, { maxBytes: 8192, maxKeys: 100 }));
    if (result === undefined) return 'rejected';
    const { keys, reply } = result.value;
    ensure(keys.length <= 100 && new Set(keys).size === keys.length, `${keys.length} keys, or one twice`);
    if (reply === null) return 'accepted';
    ensure(reply.length <= 8192, `a reply of ${reply.length} bytes`);
    answerComparison(theirs, reply);
    return 'accepted';
  },
};
