import { HybridClock } from 'quorate/clock';
import { untyped, type Mistakes } from '../mistake.ts';

export default {
  'the storeBound of a HybridClock': [
    [
      'is async',
      () => new HybridClock({ storeBound: untyped(() => Promise.resolve()) }).now(),
      { refused: 'storeBound' },
    ],
  ],
} satisfies Mistakes;
