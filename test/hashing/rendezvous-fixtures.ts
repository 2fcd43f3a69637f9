import * as fc from 'fast-check';

export const edges = [0, 1, 2, 2 ** 31 - 1, 2 ** 31, 3037000498, 3037000499, 3037000500, 2 ** 32 - 2, 2 ** 32 - 1];

export const bits = fc.oneof(fc.integer({ min: 0, max: 2 ** 32 - 1 }), fc.constantFrom(...edges));
